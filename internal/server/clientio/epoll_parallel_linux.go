package clientio

import (
	"sync"
	"sync/atomic"
)

// A loop that cannot keep up with its TLS clients has many of them in each iteration. It then
// shares their reads and writes, which include the cryptography, with a few goroutines, and waits
// for those. A worker touches only its own buffers and the connection that it has taken. Everything
// that follows from a read or a write is left to the loop.

// worker has the buffers of one goroutine that reads and writes.
type worker struct {
	// space holds the input of the current iteration, in its first used bytes.
	space []byte
	used  int
	// records is scratch space for the TLS records of one read or write.
	records []byte
}

func newWorker() worker { return worker{space: make([]byte, iterationSpace+LongRead+maxRecord)} }

// The cost of a read or a write is estimated in bytes, as if it were all cryptography.
const (
	// callCost is that of the system call.
	callCost = 8 << 10
	// minShare is the least that is worth waking a thread for, about 100 µs.
	minShare = 96 << 10
	// maxWorkers limits the goroutines that share an iteration, including the loop.
	maxWorkers = 8
)

// share calls do once for each number below count, on that many workers, of which the loop is the
// first. It waits only for the calls, so a goroutine that gets no processor delays nothing.
func (d *epollDriver) share(workers, count int, do func(w *worker, i int)) {
	var next atomic.Int64
	var calls sync.WaitGroup
	calls.Add(count)
	work := func(w *worker) {
		for i := next.Add(1) - 1; i < int64(count); i = next.Add(1) - 1 {
			do(w, int(i))
			calls.Done()
		}
	}
	for len(d.helpers) < workers-1 {
		d.helpers = append(d.helpers, new(newWorker()))
	}
	for _, w := range d.helpers[:workers-1] {
		go work(w)
	}
	work(&d.worker)
	calls.Wait()
}

// workersFor returns how many workers should share that many reads or writes of that total cost.
func (d *epollDriver) workersFor(count, cost int) int { return min(d.workers, count, cost/minShare) }

// readInParallel does the work of read and reports true, if that is worth it. most is the size of a
// read.
func (d *epollDriver) readInParallel(most int) bool {
	each := callCost
	if most == int(LongRead) {
		each = minShare
	}
	queue, encrypted := d.readQueue[:min(len(d.readQueue), maxEvents)], 0
	for _, c := range queue {
		if c.tls != nil {
			encrypted++
		}
	}
	workers := d.workersFor(encrypted, encrypted*each)
	if workers < 2 {
		return false
	}
	for _, w := range d.helpers {
		w.used = 0
	}
	var used atomic.Int64
	d.share(workers, len(queue), func(w *worker, i int) {
		if c := queue[i]; used.Load() <= iterationSpace {
			c.lastRead = c.readOnce(w, most)
			c.inReadQueue = false
			used.Add(int64(c.lastRead.size))
		}
	})
	// The connections that were not read keep their places, ahead of those that afterRead adds.
	d.shared = d.shared[:0]
	waiting := d.readQueue[:0]
	for _, c := range d.readQueue {
		if c.inReadQueue {
			waiting = append(waiting, c)
		} else {
			d.shared = append(d.shared, c)
		}
	}
	clear(d.readQueue[len(waiting):])
	d.readQueue = waiting
	for _, c := range d.shared {
		d.afterRead(c, c.lastRead)
		c.lastRead = readResult{}
	}
	clear(d.shared)
	return true
}

// writeInParallel makes the first write to each TLS client in dirty, if that is worth it. Flush
// continues with what is left, and so meets a full socket or an error again.
func (d *epollDriver) writeInParallel() {
	d.shared = d.shared[:0]
	cost := 0
	for _, c := range d.dirty {
		if c.tls != nil && !c.blocked && c.queued() > 0 {
			d.shared = append(d.shared, c)
			cost += callCost + min(c.queued(), maxEncrypted)
		}
	}
	if workers := d.workersFor(len(d.shared), cost); workers > 1 {
		d.share(workers, len(d.shared), func(w *worker, i int) {
			c := d.shared[i]
			c.active = d.now
			c.writeAhead(w)
		})
	}
	clear(d.shared)
}

// writeAhead writes to a TLS client until its output ends, its socket is full or its turn is over.
func (c *epollConnection) writeAhead(w *worker) {
	for written := 0; written < maxWrite && c.queued() > 0; {
		records, ok := c.nextRecords(&w.records)
		if !ok {
			c.tls.discard()
			return
		}
		n, _ := transmit(c.socket, records)
		c.tls.advance(n)
		if n < len(records) {
			return
		}
		written += n
	}
}
