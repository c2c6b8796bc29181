package clientio

import (
	"fmt"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/ember-cluster/ember/core"
)

// epollConnection is the connection of one client. Its states are:
//
//	active ──► leaving ──► finishing ──► lingering ──► closed
//
// A limit, a recall or the idle timeout makes it leaving until the end of the iteration. Finish
// makes it finishing directly. EOF or a reset is only reported to the node. It lingers once its output
// is written, and closes when the client does or after LingerTime. It skips lingering if the client
// is gone or lastReplyTimeout has passed.
type epollConnection struct {
	socket int
	clientState

	// readable is set if there may be input. Once hungUp is set too, the driver must read to EOF
	// without waiting for another edge.
	readable bool
	// inReadQueue is set while the connection is in the driver's readQueue.
	inReadQueue bool
	// While lingering, the driver waits for the client to close.
	lingering, closed bool
	// stopped is set once a recall has ended the reading.
	stopped bool
	// until is the deadline for closing the connection, or 0 if there is none.
	until time.Duration
	// lastRead passes the result of a worker's read to the loop.
	lastRead readResult
}

// known reports whether the node still regards the connection as open.
func (c *epollConnection) known() bool { return !c.finishing && !c.closed }

// open assigns a client ID to a socket and reports it to the node. It returns an error reply if the
// client is refused.
func (d *epollDriver) open(socket Socket, from Origin) (refusal string) {
	id, refusal := d.reserve(&from)
	if refusal != "" {
		return refusal
	}
	if err := d.poller.watchClient(socket.fd, id); err != nil {
		d.unreserve(id, &from)
		return fmt.Sprintf("-ERR %v\r\n", err)
	}
	c := &epollConnection{socket: socket.fd, clientState: clientState{id: id, from: from, tls: socket.tls, active: d.now}}
	d.connections[id] = c
	d.events.Opened = append(d.events.Opened, c.from.opened(id))
	if c.tls != nil {
		d.workers = min(spareProcessors(), maxWorkers)
		c.tls.enterLoop()
		d.enqueue(c) // the handshake may have read a request
	}
	return ""
}

func (d *epollDriver) reserve(from *Origin) (id core.ClientID, refusal string) {
	if refusal = d.countClient(&d.options, from); refusal != "" {
		return 0, refusal
	}
	if n := len(d.free); n > 0 {
		id = d.free[n-1]
		d.free = d.free[:n-1]
		return id, ""
	}
	d.connections = append(d.connections, nil)
	return core.ClientID(len(d.connections) - 1), ""
}

func (d *epollDriver) unreserve(id core.ClientID, from *Origin) {
	d.free = append(d.free, id)
	d.uncountClient(from)
}

// enqueue adds an open connection to the read queue.
func (d *epollDriver) enqueue(c *epollConnection) {
	if !c.inReadQueue && !c.closed {
		c.inReadQueue = true
		d.readQueue = append(d.readQueue, c)
	}
}

// read reads once from each queued connection, until the iteration's buffer is full.
func (d *epollDriver) read() {
	most, waiting := d.options.readSize(), len(d.readQueue)
	d.used = 0
	if d.workers > 1 && d.readInParallel(most) {
		return
	}
	served := 0
	for served < waiting && d.used <= iterationSpace {
		c := d.readQueue[served]
		served++
		c.inReadQueue = false
		d.afterRead(c, c.readOnce(&d.worker, most))
	}
	rest := copy(d.readQueue, d.readQueue[served:])
	clear(d.readQueue[rest:])
	d.readQueue = d.readQueue[:rest]
}

// readResult is the outcome of epollConnection.readOnce.
type readResult struct {
	// input is for the node. size is what the read counts toward iterationSpace.
	input []byte
	size  int
	// again is set if there may be more input, and ended if there never will.
	again, ended bool
}

// readOnce reads up to most bytes into a worker's space. Decrypted input can be longer.
func (c *epollConnection) readOnce(w *worker, most int) readResult {
	if c.closed || c.slowed || (c.finishing || c.stopped) && !c.lingering {
		return readResult{} // afterOutput enqueues it again when it may read
	}
	wanted := c.known() && !c.leaving
	decrypts := wanted && c.tls != nil
	buffer := w.space[w.used : w.used+most]
	if decrypts {
		w.records = slices.Grow(w.records[:0], most)
		buffer = w.records[:most]
	}
	n, state := receive(c.socket, buffer)
	if state == socketReady && n < most && c.hungUp {
		// EOF comes next. Read it now, because the replies may throttle the next iteration.
		var more int
		more, state = receive(c.socket, buffer[n:])
		n += more
	}
	// A short read has drained the socket, so further input causes a new edge.
	c.readable = state == socketReady && (n == most || c.hungUp)
	result := readResult{again: c.readable, ended: state == socketEnded}
	switch {
	case decrypts:
		plain, closed := c.tls.decrypt(w.space[w.used:w.used], buffer[:n])
		result.input, result.size = plain, max(n, len(plain))
		result.ended = result.ended || closed
	case wanted:
		result.input, result.size = buffer[:n], n
	}
	w.used += result.size
	return result
}

// afterRead reports what a connection has read.
func (d *epollDriver) afterRead(c *epollConnection, result readResult) {
	if result.again {
		d.enqueue(c)
	}
	if result.size > 0 {
		c.active = d.now
	}
	if len(result.input) > 0 {
		d.events.Batch.Inputs = append(d.events.Batch.Inputs, core.ClientInput{Client: c.id, Bytes: result.input})
	}
	if c.tls != nil && !c.closed && c.hasRecords() { // the input may have caused an alert or a key update
		if !c.blocked {
			d.write(c)
		}
		d.afterOutput(c)
	}
	if result.ended {
		d.endInput(c)
	}
}

// endInput handles EOF or a read error.
func (d *epollDriver) endInput(c *epollConnection) {
	switch {
	case c.lingering:
		d.close(c)
	case c.recalled:
		d.leave(c)
	case !c.ended:
		d.events.Ended = append(d.events.Ended, c.id)
	}
	c.ended = true
}

// release closes a connection whose output is written. If the client may still be sending, it
// lingers first, because closing a socket with unread input resets the connection and the client
// could lose the last reply.
func (d *epollDriver) release(c *epollConnection) {
	if c.session != nil && !c.broken {
		d.giveBack(c)
		return
	}
	if c.ended || c.broken {
		d.close(c)
		return
	}
	c.lingering, c.slowed = true, false
	_ = unix.Shutdown(c.socket, unix.SHUT_WR) // any error also shows up in the next read
	d.closeAfter(c, LingerTime)
	d.enqueue(c)
}

// Recall implements Driver.
func (d *epollDriver) Recall(client core.ClientID) {
	if c := d.connection(client); c != nil {
		c.recalled = true
		d.touch(c)
	}
}

// Return implements Driver.
func (d *epollDriver) Return(client core.ClientID, session []byte) {
	if c := d.connection(client); c != nil {
		c.session = session
	}
}

// giveBack passes a connection to its Origin.Return.
func (d *epollDriver) giveBack(c *epollConnection) {
	d.poller.unwatch(c.socket)
	d.forget(c)
	socket, err := connectionOf(c.socket)
	if err != nil {
		d.log.Warn("cannot move a client", "error", err)
		return
	}
	c.giveBack(socket)
}

// closeAfter sets the deadline for closing the connection.
func (d *epollDriver) closeAfter(c *epollConnection, after time.Duration) {
	if c.until == 0 {
		d.closing = append(d.closing, c)
	}
	c.until = d.options.Clock() + after
	d.checkAt(c.until)
}

// close closes a connection immediately.
func (d *epollDriver) close(c *epollConnection) {
	if c.closed {
		return
	}
	_ = unix.Close(c.socket) // unwritten output is already abandoned
	d.forget(c)
}

// forget frees the ID and the output of a connection whose socket is gone.
func (d *epollDriver) forget(c *epollConnection) {
	c.closed = true
	d.unblock(c)
	c.drop()
	c.count(&d.totalQueued, 0)
	d.connections[c.id] = nil
	d.unreserve(c.id, &c.from)
}
