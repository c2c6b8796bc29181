package clientio

import (
	"sync/atomic"
	"time"

	"github.com/ember-cluster/ember/core"
)

// output is the pending output of one client. It belongs to the loop.
type output struct {
	// dirty is set while the connection is in the driver's dirty list.
	dirty bool
	// borrowed is the output since the last Flush, if it came in one piece. It is the node's
	// memory.
	borrowed []byte
	// kept is set if the node will not reuse borrowed.
	kept bool
	// queue holds all other output that no writer has taken. Either borrowed or queue is empty.
	queue outputQueue
	// writing is set while a writer goroutine runs.
	writing bool
	// unwritten is the number of bytes that the writer has left.
	unwritten atomic.Int64
	// writeError is the result of the last writer.
	writeError error
	// slowed is the loop's copy of netConnection.throttled.
	slowed bool
	// broken is set once nothing more can be sent.
	broken bool
	// reportDrained is set if the node waits for the output to drain.
	reportDrained bool
	outputLimiter

	// writeOnce is the callback for RawConn.Write. It writes attempt without blocking and stores
	// the result in taken and failed. It is created once, so that a write does not allocate.
	writeOnce func(fd uintptr) bool
	attempt   []byte
	taken     int
	failed    bool
}

func (o *output) init(c *netConnection) {
	o.writeOnce = func(fd uintptr) bool {
		n, state := writeSocket(fd, c.attempt)
		c.taken, c.failed = n, state == socketEnded
		return true
	}
}

// add queues bytes. See Driver.Send for kept.
func (o *output) add(bytes []byte, kept bool) {
	if !o.writing && o.borrowed == nil && o.queue.size == 0 {
		o.borrowed, o.kept = bytes, kept
		return
	}
	o.retain()
	o.queue.add(bytes, kept)
}

// retain moves the borrowed bytes into the queue.
func (o *output) retain() {
	if o.borrowed != nil {
		o.queue.add(o.borrowed, o.kept)
		o.borrowed = nil
	}
}

// queued returns the number of unwritten bytes.
func (o *output) queued() int { return len(o.borrowed) + o.queue.size + int(o.unwritten.Load()) }

// Queued implements Driver.
func (d *netDriver) Queued(client core.ClientID) int {
	if c := d.connections[client]; c != nil {
		return c.queued()
	}
	return 0
}

// Send implements Driver.
func (d *netDriver) Send(client core.ClientID, bytes []byte, kept bool) {
	c := d.connections[client]
	if c == nil || c.broken {
		return // the close is reported to the node separately
	}
	c.add(bytes, kept)
	d.touch(c)
}

func (d *netDriver) touch(c *netConnection) {
	if !c.dirty {
		c.dirty = true
		d.dirty = append(d.dirty, c)
	}
}

// ReportDrained implements Driver.
func (d *netDriver) ReportDrained(client core.ClientID) {
	if c := d.connections[client]; c != nil {
		c.reportDrained = true
		d.touch(c)
	}
}

// PauseInput implements Driver.
func (d *netDriver) PauseInput(client core.ClientID, paused bool) {
	if c := d.connections[client]; c != nil {
		c.paused = paused
		d.touch(c)
	}
}

// Finish implements Driver.
func (d *netDriver) Finish(client core.ClientID) {
	c := d.connections[client]
	if c == nil {
		return
	}
	c.finishing = true
	d.touch(c)
	d.mutex.Lock()
	defer d.mutex.Unlock()
	c.stop()
}

// Abort implements Driver.
func (d *netDriver) Abort(client core.ClientID) {
	c := d.connections[client]
	if c == nil {
		return
	}
	c.broken, c.borrowed = true, nil
	c.queue.clear()
	d.Finish(client)
}

// TotalQueued implements Driver.
func (d *netDriver) TotalQueued() int { return d.totalQueued }

// Flush implements Driver.
func (d *netDriver) Flush() {
	for _, c := range d.dirty {
		c.dirty = false
		d.write(c)
		d.afterOutput(c)
	}
	clear(d.dirty)
	d.dirty = d.dirty[:0]
}

// write writes what the socket accepts and starts a writer for the rest. If a writer is already
// running, the output waits for it.
func (d *netDriver) write(c *netConnection) {
	if c.writing {
		return
	}
	for written, full := 0, false; !full && written < maxWrite && c.queued() > 0; written += c.taken {
		data := c.borrowed
		if data == nil {
			data = c.queue.first()
		}
		c.attempt = data
		err := c.raw.Write(c.writeOnce)
		c.attempt = nil
		if err != nil || c.failed {
			d.abandon(c)
			return
		}
		full = c.taken < len(data)
		if c.borrowed == nil {
			c.queue.advance(c.taken)
		} else if c.borrowed = c.borrowed[c.taken:]; len(c.borrowed) == 0 {
			c.borrowed = nil
		}
	}
	c.retain()
	if c.queue.size > 0 {
		d.startWriter(c)
	}
}

// writeStep is how many bytes a writer sends between updates of unwritten.
const writeStep = 64 << 10

// startWriter starts a goroutine that writes the queued output, blocking as necessary.
func (d *netDriver) startWriter(c *netConnection) {
	c.writing = true
	c.unwritten.Store(int64(c.queue.size))
	chunks := c.queue.take()
	d.writing++
	d.ended.Go(func() {
		err := c.writeChunks(chunks)
		d.mutex.Lock()
		defer d.mutex.Unlock()
		c.writeError = err
		d.arrived.written = append(d.arrived.written, c)
		d.signalLoop()
	})
}

// writeChunks writes all chunks, and drops each one as it goes so that it can be freed.
func (c *netConnection) writeChunks(chunks [][]byte) error {
	for i, chunk := range chunks {
		chunks[i] = nil
		for len(chunk) > 0 {
			n, err := c.socket.Write(chunk[:min(len(chunk), writeStep)])
			if err != nil {
				return err
			}
			chunk = chunk[n:]
			c.unwritten.Add(-int64(n))
		}
	}
	return nil
}

// written continues after a writer has finished.
func (d *netDriver) written(c *netConnection) {
	d.writing--
	c.writing, c.active = false, d.now
	c.unwritten.Store(0)
	switch {
	case c.writeError != nil:
		d.abandon(c)
	case c.queue.size > 0:
		d.startWriter(c)
	}
	d.afterOutput(c)
}

// afterOutput updates a connection after its output queue has changed. It enforces the limits,
// applies backpressure, reports a drain, and releases a finished connection.
func (d *netDriver) afterOutput(c *netConnection) {
	queued := c.queued()
	if c.released {
		c.count(&d.totalQueued, 0)
	} else {
		c.count(&d.totalQueued, queued)
	}
	if (queued > 0 || c.beyondSoft) && !c.from.Trusted && !c.broken && !c.released {
		overrun, again := c.checkLimits(&d.options, c.id, queued)
		d.checkAt(again)
		if overrun {
			d.log.Warn("client closed: output buffer limit exceeded", "remote", c.from.String(), "queued_bytes", queued)
			d.abandon(c)
		}
	}
	slow, again := c.mustRead(&d.options, queued, c.writing, c.reportDrained)
	d.checkAt(again)
	d.throttle(c, slow || c.paused)
	if c.reportDrained && !slow {
		c.reportDrained = false
		d.drained = append(d.drained, c)
	}
	if c.recalled && !c.finishing && (!c.writing || c.ended) {
		d.endRecalled(c)
	}
	if c.writing && !c.broken {
		if c.finishing {
			c.socket.SetWriteDeadline(time.Now().Add(lastReplyTimeout)) // the writer sees any error
		}
		return
	}
	if c.finishing && !c.released {
		c.count(&d.totalQueued, 0)
		d.forget(c)
		c.release(!c.broken)
	}
}

// hasInput reports whether a throttled client has unread input.
func (c *netConnection) hasInput() (has bool) {
	err := c.raw.Control(func(fd uintptr) { has = hasInput(fd) })
	return err == nil && has
}

// throttle pauses or resumes reading from a client.
func (d *netDriver) throttle(c *netConnection, on bool) {
	if c.slowed == on {
		return
	}
	c.slowed = on
	d.mutex.Lock()
	defer d.mutex.Unlock()
	c.throttled = on
	if !on && c.chunks < maxChunks {
		c.wakeReader()
	}
}

// abandon discards the output of a connection and closes it in the next iteration.
func (d *netDriver) abandon(c *netConnection) {
	c.broken = true
	c.borrowed = nil
	c.queue.clear()
	d.lost = append(d.lost, c)
}
