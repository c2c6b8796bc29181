package clientio

import (
	"bytes"
	"sync/atomic"
	"time"

	"github.com/ember-cluster/ember/core"
)

// netOutput is the state of a connection's writes.
type netOutput struct {
	// unwritten is the number of bytes that the writer has left.
	unwritten atomic.Int64
	// writeError is the result of the last writer.
	writeError error
	// hasDeadline is set once lastReplyTimeout has begun.
	hasDeadline bool

	// writeOnce is the callback for RawConn.Write. It writes attempt without blocking and stores
	// the result in taken and failed. It is created once, so that a write does not allocate.
	writeOnce func(fd uintptr) bool
	attempt   []byte
	taken     int
	failed    bool
}

func (o *netOutput) writeAttempt(fd uintptr) bool {
	n, state := writeSocket(fd, o.attempt)
	o.taken, o.failed = n, state == socketEnded
	return true
}

// queued returns the number of unwritten bytes, including the writer's.
func (c *netConnection) queued() int { return c.clientState.queued() + int(c.unwritten.Load()) }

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
	if c == nil || c.broken || len(bytes) == 0 {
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
func (d *netDriver) ReportDrained(client core.ClientID, resetWait time.Duration) {
	if c := d.connections[client]; c != nil {
		d.requestDrain(&c.clientState, resetWait)
		d.touch(c)
	}
}

// PauseInput implements Driver.
func (d *netDriver) PauseInput(client core.ClientID, paused bool) {
	if c := d.connections[client]; c != nil {
		d.setPaused(&c.clientState, paused)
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
	c.drop()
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
	if c.blocked {
		c.retain()
		return
	}
	if c.tls != nil {
		d.writeRecords(c)
		return
	}
	for written, full := 0, false; !full && written < maxWrite && c.queued() > 0; {
		data := c.first()
		n, ok := c.tryWrite(data)
		if !ok {
			d.handleReset(c)
			return
		}
		c.advance(n)
		full = n < len(data)
		written += n
	}
	c.retain()
	if size := c.queue.size; size > 0 {
		d.startWriter(c, c.queue.take(), size)
	}
}

// writeRecords is write for a TLS client. The writer gets only the records of one write, because
// only the loop encrypts.
func (d *netDriver) writeRecords(c *netConnection) {
	for written := 0; !c.blocked && c.queued() > 0; {
		records, ok := c.nextRecords(&d.records)
		if !ok {
			d.abandon(c)
			return
		}
		n := 0
		if written < maxWrite {
			n, ok = c.tryWrite(records)
		}
		if !ok {
			d.handleReset(c)
			return
		}
		if rest := records[n:]; len(rest) > 0 {
			d.startWriter(c, [][]byte{bytes.Clone(rest)}, len(rest))
		}
		c.tls.discard()
		written += n
	}
	c.retain()
}

// tryWrite writes as much as the socket accepts without blocking. It reports false if the
// connection is lost.
func (c *netConnection) tryWrite(data []byte) (n int, ok bool) {
	c.attempt = data
	err := c.raw.Write(c.writeOnce)
	c.attempt = nil
	return c.taken, err == nil && !c.failed
}

// writeStep is how many bytes a writer sends between updates of unwritten.
const writeStep = 64 << 10

// startWriter starts a goroutine that writes chunks of that total size, blocking as necessary.
func (d *netDriver) startWriter(c *netConnection, chunks [][]byte, size int) {
	c.blocked = true
	c.unwritten.Store(int64(size))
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
	c.blocked, c.active = false, d.now
	c.unwritten.Store(0)
	switch {
	case c.writeError != nil:
		d.handleReset(c)
	case !c.released:
		d.write(c)
	}
	d.afterOutput(c)
}

// afterOutput carries out what the policy decides after a connection has changed.
func (d *netDriver) afterOutput(c *netConnection) {
	if c.released {
		return
	}
	do := d.decide(&c.clientState, c.queued())
	if do == 0 {
		return
	}
	if do&doAbandon != 0 {
		d.abandon(c)
	}
	if do&doThrottle != 0 {
		d.throttle(c)
	}
	if do&doReportDrained != 0 {
		d.drained = append(d.drained, c)
	}
	switch {
	case do&doRecall != 0:
		d.endRecalled(c)
	case do&doLimitWait != 0 && !c.hasDeadline:
		c.hasDeadline = true
		c.socket.SetWriteDeadline(time.Now().Add(lastReplyTimeout)) // the writer sees any error
	case do&doRelease != 0 && c.addCloseNotify():
		d.write(c)
		d.afterOutput(c)
	case do&doRelease != 0:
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
func (d *netDriver) throttle(c *netConnection) {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	c.throttled = c.slowed
	if !c.throttled && c.chunks < maxChunks {
		c.wakeReader()
	}
}

// handleReset handles a failed write. The reader ends by itself, after the input that has arrived.
func (d *netDriver) handleReset(c *netConnection) {
	if !c.onReset() {
		d.abandon(c)
	}
}

// abandon discards the output of a connection and closes it in the next iteration.
func (d *netDriver) abandon(c *netConnection) {
	c.drop()
	d.lost = append(d.lost, c)
}
