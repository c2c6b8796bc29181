package clientio

import (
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
	c.blocked = true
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
	c.blocked, c.active = false, d.now
	c.unwritten.Store(0)
	switch {
	case c.writeError != nil:
		d.abandon(c)
	case c.queue.size > 0:
		d.startWriter(c)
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
	case do&doLimitWait != 0:
		c.socket.SetWriteDeadline(time.Now().Add(lastReplyTimeout)) // the writer sees any error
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

// abandon discards the output of a connection and closes it in the next iteration.
func (d *netDriver) abandon(c *netConnection) {
	c.drop()
	d.lost = append(d.lost, c)
}
