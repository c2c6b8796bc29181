package clientio

import (
	"time"

	"github.com/ember-cluster/ember/core"
)

// Queued implements Driver.
func (d *epollDriver) Queued(client core.ClientID) int {
	if c := d.connection(client); c != nil {
		return c.queued()
	}
	return 0
}

// Send implements Driver.
func (d *epollDriver) Send(client core.ClientID, bytes []byte, kept bool) {
	c := d.connection(client)
	if c == nil || c.broken || len(bytes) == 0 {
		return // the close is reported to the node separately
	}
	c.add(bytes, kept)
	d.touch(c)
}

// connection returns the connection with the given ID, or nil if it is already gone.
func (d *epollDriver) connection(client core.ClientID) *epollConnection {
	if c := d.connections[client]; c != nil && !c.lingering {
		return c
	}
	return nil
}

func (d *epollDriver) touch(c *epollConnection) {
	if !c.dirty {
		c.dirty = true
		d.dirty = append(d.dirty, c)
	}
}

// ReportDrained implements Driver.
func (d *epollDriver) ReportDrained(client core.ClientID, resetWait time.Duration) {
	if c := d.connection(client); c != nil {
		d.requestDrain(&c.clientState, resetWait)
		d.touch(c)
	}
}

// PauseInput implements Driver.
func (d *epollDriver) PauseInput(client core.ClientID, paused bool) {
	if c := d.connection(client); c != nil {
		d.setPaused(&c.clientState, paused)
		d.touch(c)
	}
}

// Finish implements Driver.
func (d *epollDriver) Finish(client core.ClientID) {
	if c := d.connection(client); c != nil {
		c.finishing = true
		d.touch(c)
	}
}

// Abort implements Driver.
func (d *epollDriver) Abort(client core.ClientID) {
	if c := d.connection(client); c != nil {
		c.finishing = true
		d.unblock(c)
		c.drop()
		d.touch(c)
	}
}

// TotalQueued implements Driver.
func (d *epollDriver) TotalQueued() int { return d.totalQueued }

// Flush implements Driver.
func (d *epollDriver) Flush() {
	if d.workers > 1 {
		d.writeInParallel()
	}
	for _, c := range d.dirty {
		c.dirty = false
		if c.blocked {
			c.retain()
		} else {
			d.write(c)
		}
		d.afterOutput(c)
	}
	d.dirty = d.dirty[:0]
}

// write writes as much as the socket accepts and queues the rest.
func (d *epollDriver) write(c *epollConnection) {
	d.unblock(c)
	if c.tls != nil {
		d.writeRecords(c)
		return
	}
	if c.borrowed != nil {
		n, state := transmit(c.socket, c.borrowed)
		if !d.afterWrite(c, n < len(c.borrowed), state) {
			return
		}
		c.advance(n)
		c.retain()
	}
	for written := 0; !c.blocked && c.queue.size > 0; {
		if written >= maxWrite {
			d.postpone(c)
			return
		}
		n, offered, state := transmitQueue(c.socket, &c.queue)
		if !d.afterWrite(c, n < offered, state) {
			return
		}
		c.queue.advance(n)
		written += n
	}
}

// writeRecords is write for a TLS client.
func (d *epollDriver) writeRecords(c *epollConnection) {
	for written := 0; !c.blocked && c.queued() > 0; {
		if written >= maxWrite {
			d.postpone(c)
			break
		}
		records, ok := c.nextRecords(&d.records)
		if !ok {
			d.abandon(c)
			return
		}
		n, state := transmit(c.socket, records)
		if !d.afterWrite(c, n < len(records), state) {
			return
		}
		c.tls.advance(n)
		written += n
	}
	c.retain()
}

// postpone leaves the rest of the output to resumeWrites, because no EPOLLOUT will follow.
func (d *epollDriver) postpone(c *epollConnection) {
	c.blocked = true
	d.blocked++
	d.unfinished = append(d.unfinished, c)
}

// afterWrite records the outcome of one write. It reports false if the connection is lost.
func (d *epollDriver) afterWrite(c *epollConnection, partial bool, state socketState) bool {
	if state == socketEnded {
		d.handleReset(c)
		return false
	}
	c.active = d.now
	if partial {
		c.blocked = true
		d.blocked++
	}
	return true
}

func (d *epollDriver) unblock(c *epollConnection) {
	if c.blocked {
		c.blocked = false
		d.blocked--
	}
}

// afterOutput carries out what the policy decides after a connection has changed.
func (d *epollDriver) afterOutput(c *epollConnection) {
	if c.closed || c.lingering {
		return
	}
	do := d.decide(&c.clientState, c.queued())
	if do == 0 {
		return
	}
	if do&doAbandon != 0 {
		d.abandon(c)
	}
	if do&doThrottle != 0 && !c.slowed && c.readable {
		d.enqueue(c)
	}
	if do&doReportDrained != 0 {
		d.drained = append(d.drained, c)
	}
	switch {
	case do&doRecall != 0 && !c.stopped:
		c.stopped = true
		d.lost = append(d.lost, c)
	case do&doLimitWait != 0 && c.until == 0:
		d.closeAfter(c, lastReplyTimeout)
	case do&doRelease != 0 && c.addCloseNotify():
		d.write(c)
		d.afterOutput(c)
	case do&doRelease != 0:
		d.release(c)
	}
}

// handleReset handles a failed write.
func (d *epollDriver) handleReset(c *epollConnection) {
	if !c.onReset() {
		d.abandon(c)
		return
	}
	c.readable = true
	d.enqueue(c)
}

// abandon discards the output of a connection and closes it in the next iteration.
func (d *epollDriver) abandon(c *epollConnection) {
	d.unblock(c)
	c.drop()
	d.lost = append(d.lost, c)
}
