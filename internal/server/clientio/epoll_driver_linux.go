package clientio

import (
	"fmt"
	"log/slog"
	"net"
	"slices"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/ember-cluster/ember/core"
)

// epollDriver is a Driver without a goroutine for each client. The event loop polls all sockets, and
// reads, executes and writes on its own thread, because handing bytes to another thread would cost
// more than executing the commands. Only TLS under a high load is worth that (see worker).
//
// Each iteration polls once, reads each ready connection once into a shared buffer, and writes once
// to each connection that has output. Sockets are registered once, edge-triggered for both input
// and output, which avoids further epoll_ctl calls. So the driver must remember their state: a
// connection that may have more input waits in readQueue, and one with a full socket is blocked
// until the next EPOLLOUT.
//
// The queue and the buffer make iterations fair. A connection with more input than one read returns
// goes to the back of the queue. When the buffer is full, the remaining connections go first in the
// next iteration. So every ready client is read once before any is read twice, and the bytes, and
// therefore the commands, of one iteration are bounded.
type epollDriver struct {
	// The policy's now is updated only while a check is scheduled.
	outputPolicy
	clientCount
	poller    *poller
	spinner   spinner
	coalescer coalescer
	listeners []*epollListener
	streams   watchedStreams

	events Events
	// worker has the loop's own buffers, and helpers those of the goroutines that share its work.
	worker
	helpers []*worker
	// workers is the most that share an iteration, including the loop. It is 0 before the first TLS
	// client.
	workers int
	// shared is scratch space for the connections that they handle.
	shared []*epollConnection
	// connections holds the open connections by ID.
	connections []*epollConnection
	// free lists the unused IDs below len(connections).
	free []core.ClientID
	// readQueue lists the connections that may have input, each once, longest waiting first.
	readQueue []*epollConnection
	// dirty lists the connections with new output since the last Flush.
	dirty []*epollConnection
	// drained lists the connections to report in the next Events.Drained.
	drained []*epollConnection
	// lost lists those that gave up, exceeded a limit or were recalled, for the next
	// Events.Closed.
	lost []*epollConnection
	// unfinished lists the connections whose last write stopped at maxWrite.
	unfinished []*epollConnection
	// leaving lists the connections in the current Events.Closed, to release after this iteration.
	leaving []*epollConnection
	// closing lists the connections that have a deadline for closing.
	closing []*epollConnection
	// blocked counts the connections with unwritten output.
	blocked int

	// mutex guards adopted, the sockets passed to Adopt since the last iteration.
	mutex   sync.Mutex
	adopted []adoptedSocket
	// closed, also guarded by mutex, is set when Shutdown is about to close the poller.
	closed bool
}

// adoptedSocket is a socket passed to Adopt.
type adoptedSocket struct {
	socket Socket
	from   Origin
}

// newEpollDriver takes ownership of the listeners, even if it fails.
func newEpollDriver(listeners []net.Listener, options Options, log *slog.Logger) (Driver, error) {
	d := &epollDriver{outputPolicy: newOutputPolicy(options, log), worker: newWorker()}
	d.setLimits(&options)
	d.streams.read = map[int32]func(){}
	var err error
	if d.poller, err = newPoller(); err != nil {
		CloseListeners(listeners)
		return nil, fmt.Errorf("epoll: %w", err)
	}
	if err := d.Relisten(listeners); err != nil {
		d.closeListeners()
		d.poller.close()
		return nil, err
	}
	return d, nil
}

// Wake implements Driver.
func (d *epollDriver) Wake() { d.poller.wake() }

// WakeFromThread implements ThreadWaker.
func (d *epollDriver) WakeFromThread() { d.poller.interrupt() }

// Wait implements Driver.
func (d *epollDriver) Wait(deadline time.Duration) *Events {
	inputs := len(d.events.Batch.Inputs)
	d.endIteration()
	events := d.poll(d.coalesce(inputs, d.pollTimeout(deadline)))
	if d.timed() {
		d.now = d.options.Clock()
	}
	for i := range events {
		d.dispatch(&events[i])
	}
	d.resumeWrites()
	d.takeAdopted()
	d.checkTimeouts()
	d.read()
	d.spinner.onInputs(d.events.Batch.Inputs)
	d.coalescer.onInputs(d.events.Batch.Inputs, d.options.Clock)
	d.beginIteration()
	return &d.events
}

// Adopt implements Driver.
func (d *epollDriver) Adopt(socket Socket, from Origin) {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	if d.closed {
		_ = unix.Close(socket.fd) // nothing was written to it
		return
	}
	d.adopted = append(d.adopted, adoptedSocket{socket, from})
	d.Wake()
}

func (d *epollDriver) takeAdopted() {
	d.mutex.Lock()
	adopted := d.adopted
	d.adopted = nil
	d.mutex.Unlock()
	for _, a := range adopted {
		d.admit(a.socket, a.from)
	}
}

// Configure implements Driver.
func (d *epollDriver) Configure(options Options) {
	d.options = d.options.changed(options)
	d.setLimits(&options)
	for _, l := range d.listeners {
		l.configure(options.KeepAlive)
	}
	d.checkAt(0)
}

// timed reports whether a timeout check is scheduled.
func (d *epollDriver) timed() bool { return d.nextCheck != core.Never }

// pollTimeout returns how long the poller may block.
func (d *epollDriver) pollTimeout(deadline time.Duration) time.Duration {
	if len(d.readQueue)+len(d.drained)+len(d.lost)+len(d.unfinished) > 0 {
		return 0
	}
	if deadline = min(deadline, d.nextCheck); deadline == core.Never {
		return core.Never
	}
	return max(deadline-d.options.Clock(), 0)
}

// dispatch handles one epoll event.
func (d *epollDriver) dispatch(event *unix.EpollEvent) {
	switch event.Pad {
	case watchedClient:
		if c := d.connections[event.Fd]; c != nil {
			d.ready(c, event.Events)
		}
	case watchedListener:
		d.accept(d.listeners[event.Fd])
	case watchedStream:
		d.spinner.answered = true
		d.coalescer.disturb()
		d.streams.ready(event.Fd)
	case watchedWake:
		d.coalescer.disturb()
	}
}

// ready handles a socket that has become readable or writable, or has failed.
func (d *epollDriver) ready(c *epollConnection, events uint32) {
	const failed = unix.EPOLLHUP | unix.EPOLLERR
	if events&(unix.EPOLLIN|unix.EPOLLRDHUP|failed) != 0 {
		c.readable = true
		c.hungUp = c.hungUp || events&(unix.EPOLLRDHUP|failed) != 0
		d.enqueue(c)
		if c.paused && c.hungUp {
			d.afterOutput(c)
		}
	}
	if c.blocked && events&(unix.EPOLLOUT|failed) != 0 {
		d.write(c)
		d.afterOutput(c)
	}
}

// resumeWrites continues the writes that stopped at maxWrite.
func (d *epollDriver) resumeWrites() {
	unfinished := d.unfinished
	d.unfinished = nil
	for _, c := range unfinished {
		if c.blocked {
			d.write(c)
			d.afterOutput(c)
		}
	}
}

// beginIteration adds the events left over from the previous iteration.
func (d *epollDriver) beginIteration() {
	for _, c := range d.drained {
		if c.known() {
			d.events.Drained = append(d.events.Drained, c.id)
		}
	}
	clear(d.drained)
	d.drained = d.drained[:0]
	for _, c := range d.lost {
		d.leave(c)
	}
	clear(d.lost)
	d.lost = d.lost[:0]
}

// endIteration releases the connections that were reported as closed.
func (d *epollDriver) endIteration() {
	for _, c := range d.leaving {
		c.finishing = true
		d.afterOutput(c)
	}
	clear(d.leaving)
	d.leaving = d.leaving[:0]
	d.events.reset()
}

// leave reports a connection as closed. The node can still reply to it in this iteration.
func (d *epollDriver) leave(c *epollConnection) {
	if c.known() && !c.leaving {
		c.leaving = true
		d.events.Closed = append(d.events.Closed, core.ClientClosed{Client: c.id, Overrun: c.overrun})
		d.leaving = append(d.leaving, c)
	}
}

// Shutdown implements Driver.
func (d *epollDriver) Shutdown(grace time.Duration) {
	d.closeListeners()
	deadline := d.options.Clock() + grace
	for d.blocked > 0 && d.options.Clock() < deadline {
		d.Wait(deadline)
	}
	d.mutex.Lock()
	d.closed = true
	d.mutex.Unlock()
	d.takeAdopted()
	for _, c := range slices.Clone(d.connections) {
		if c == nil {
			continue
		}
		if !c.blocked && c.addCloseNotify() {
			d.write(c)
		}
		d.close(c)
	}
	d.streams.close()
	d.poller.close()
}

func (d *epollDriver) closeListeners() {
	for _, l := range d.listeners {
		l.close()
	}
}

// checkTimeouts enforces all deadlines. It is called in every iteration, but scans the connections
// only when a check is due.
func (d *epollDriver) checkTimeouts() {
	if d.nextCheck > d.now {
		return
	}
	d.nextCheck = d.nextIdleCheck()
	d.resumeAccepting()
	d.closing = slices.DeleteFunc(d.closing, func(c *epollConnection) bool {
		if !c.closed && c.until <= d.now {
			d.close(c)
		}
		if !c.closed {
			d.checkAt(max(c.until, d.now+closingCheckInterval))
		}
		return c.closed
	})
	for _, c := range d.connections {
		if c != nil && c.known() {
			d.checkClient(c)
		}
	}
}

// checkClient closes a client that has given up, or has been idle or over the soft limit for too
// long.
func (d *epollDriver) checkClient(c *epollConnection) {
	if c.hasGivenUp(d.now, func() bool { return isReset(uintptr(c.socket)) }) {
		d.abandon(c)
	}
	if c.beyondSoft || c.slowed {
		c.creditIfStuck(d.now, func() bool { return hasInput(uintptr(c.socket)) })
		d.afterOutput(c)
	}
	if d.timedOut(&c.clientState) {
		d.leave(c)
	}
}

// closingCheckInterval limits how often the closing list, which may be long, is scanned.
const closingCheckInterval = 50 * time.Millisecond
