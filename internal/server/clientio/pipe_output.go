package clientio

import (
	"time"

	"github.com/ember-cluster/ember/core"
)

// connection returns the pipe with the given ID, or nil if that is not a pipe's.
func (d *PipeDriver) connection(client core.ClientID) *pipeConnection {
	if int(client) < len(d.pipes) {
		return d.pipes[client]
	}
	return nil
}

func (d *PipeDriver) touch(c *pipeConnection) {
	if !c.dirty {
		c.dirty = true
		d.dirty = append(d.dirty, c)
	}
}

// Send implements Driver.
func (d *PipeDriver) Send(client core.ClientID, bytes []byte, kept bool) {
	if c := d.connection(client); c == nil {
		d.Driver.Send(client, bytes, kept)
	} else if !c.broken && len(bytes) > 0 {
		c.add(bytes, kept)
		d.touch(c)
	}
}

// ReportDrained implements Driver.
func (d *PipeDriver) ReportDrained(client core.ClientID, resetWait time.Duration) {
	if c := d.connection(client); c == nil {
		d.Driver.ReportDrained(client, resetWait)
	} else {
		d.requestDrain(&c.clientState, resetWait)
		d.touch(c)
	}
}

// PauseInput implements Driver.
func (d *PipeDriver) PauseInput(client core.ClientID, paused bool) {
	if c := d.connection(client); c == nil {
		d.Driver.PauseInput(client, paused)
	} else {
		d.setPaused(&c.clientState, paused)
		d.touch(c)
	}
}

// Finish implements Driver.
func (d *PipeDriver) Finish(client core.ClientID) {
	if c := d.connection(client); c == nil {
		d.Driver.Finish(client)
	} else {
		c.finishing = true
		d.touch(c)
	}
}

// Abort implements Driver.
func (d *PipeDriver) Abort(client core.ClientID) {
	if c := d.connection(client); c == nil {
		d.Driver.Abort(client)
	} else {
		c.finishing = true
		d.abandon(c)
	}
}

// Recall implements Driver.
func (d *PipeDriver) Recall(client core.ClientID) {
	if c := d.connection(client); c == nil {
		d.Driver.Recall(client)
	} else {
		c.recalled = true
		d.touch(c)
	}
}

// Return implements Driver.
func (d *PipeDriver) Return(client core.ClientID, session []byte) {
	if c := d.connection(client); c == nil {
		d.Driver.Return(client, session)
	} else {
		c.session = session
	}
}

// Queued implements Driver.
func (d *PipeDriver) Queued(client core.ClientID) int {
	if c := d.connection(client); c != nil {
		return c.queued()
	}
	return d.Driver.Queued(client)
}

// TotalQueued implements Driver.
func (d *PipeDriver) TotalQueued() int { return d.totalQueued + d.Driver.TotalQueued() }

// Flush implements Driver.
func (d *PipeDriver) Flush() {
	d.flushPipes()
	d.Driver.Flush()
}

// flushPipes writes to all pipes before it flushes any, so that those with a common stream share
// one system call.
func (d *PipeDriver) flushPipes() {
	for _, c := range d.dirty {
		d.write(c)
		d.afterOutput(c)
	}
	for _, c := range d.dirty {
		c.dirty = false
		c.pipe.Flush()
	}
	d.dirty = emptied(d.dirty)
}

// write writes as much as the pipe accepts and queues the rest.
func (d *PipeDriver) write(c *pipeConnection) {
	before := c.queued()
	if c.borrowed != nil {
		if c.borrowed = c.borrowed[c.pipe.Write(c.borrowed):]; len(c.borrowed) == 0 {
			c.borrowed = nil
		}
		c.retain()
	}
	for full := false; !full && c.queue.size > 0; {
		first := c.queue.first()
		n := c.pipe.Write(first)
		c.queue.advance(n)
		full = n < len(first)
	}
	c.blocked = c.queue.size > 0
	if c.queue.size < before {
		c.active = d.now
	}
}

// afterOutput carries out what the policy decides after a connection has changed.
func (d *PipeDriver) afterOutput(c *pipeConnection) {
	if c.closed {
		return
	}
	do := d.decide(&c.clientState, c.queued())
	if do == 0 {
		return
	}
	if do&doAbandon != 0 {
		d.abandon(c)
	}
	if do&doThrottle != 0 && !c.slowed {
		d.enqueue(c)
	}
	if do&doReportDrained != 0 {
		d.drained = append(d.drained, c)
	}
	switch {
	case do&doRecall != 0:
		d.lost = append(d.lost, c)
	case do&doLimitWait != 0 && c.until == 0:
		c.until = d.options.Clock() + lastReplyTimeout
		d.checkAt(c.until)
	case do&doRelease != 0 && !c.closed: // abandon may have released it
		d.release(c)
	}
}

// abandon discards the output of a connection, and closes it once the node knows.
func (d *PipeDriver) abandon(c *pipeConnection) {
	c.blocked = false
	c.drop()
	if c.finishing {
		d.release(c)
	} else {
		d.lost = append(d.lost, c)
	}
}

// release closes or returns a pipe, and frees its ID.
func (d *PipeDriver) release(c *pipeConnection) {
	if c.session != nil && !c.broken && !c.blocked {
		c.pipe.Return(c.session)
	} else {
		c.pipe.Close()
	}
	c.closed = true
	c.drop()
	c.count(&d.totalQueued, 0)
	d.pipes[c.id] = nil
	d.unreserve(c.id, &c.from)
}
