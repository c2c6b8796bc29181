package clientio

import (
	"log/slog"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core"
)

// Pipe is the connection of a client that has no socket in this process. Only the loop calls its
// methods, and they never block.
type Pipe interface {
	// Read consumes up to most bytes of input, and returns the state after that. The bytes are
	// valid until more input arrives.
	Read(most int) (input []byte, state PipeState)
	// Write copies as much output as the pipe has room for, and returns that amount.
	Write(output []byte) int
	// Flush sends what was written.
	Flush()
	// Close ends the connection after its output.
	Close()
	// Return is like Close, but sends the client on to the next primary with its session.
	Return(session []byte)
}

// PipeState describes the input of a Pipe.
type PipeState uint8

// The states of a pipe.
const (
	PipeEmpty    PipeState = iota // more input may arrive
	PipeReadable                  // there is unread input
	PipeEnded                     // all input has been read
	PipeBroken                    // the client is gone, but its input can still be read
)

// PipeDriver is a Driver that serves pipes in addition to the sockets of another. Both kinds of
// client share the IDs, the batches and the limits. A pipe costs no descriptor, no goroutine and no
// system call of its own.
type PipeDriver struct {
	Driver
	outputPolicy

	// pipes holds the open connections by ID. The entries for sockets are nil.
	pipes []*pipeConnection
	// opening lists the connections that were passed to Open since the last Wait.
	opening []*pipeConnection
	// ready lists the connections that may have input or room for output, longest waiting first.
	ready []*pipeConnection
	// dirty lists the connections with new output since the last Flush.
	dirty []*pipeConnection
	// drained and lost list the connections for the next Events.Drained and Events.Closed.
	drained, lost []*pipeConnection
	// leaving lists the connections in the current Events.Closed, to release after this iteration.
	leaving []*pipeConnection
	// input holds the pipes' bytes in the current Events. A pipe may receive more before the loop has
	// handled them, because the loop reads the bus between its steps.
	input []byte
}

// pipeConnection is the connection of one client. Its states are those of epollConnection, but it
// does not linger.
type pipeConnection struct {
	pipe Pipe
	clientState
	// isReady is set while the connection is in the driver's ready list, or has yet to be opened.
	isReady bool
	closed  bool
	// until is the deadline for the output of a finishing connection, or 0 if there is none.
	until time.Duration
}

// known reports whether the node still regards the connection as open.
func (c *pipeConnection) known() bool { return !c.finishing && !c.closed }

func (c *pipeConnection) hasInput() bool {
	_, state := c.pipe.Read(0)
	return state == PipeReadable
}

func (c *pipeConnection) isBroken() bool {
	_, state := c.pipe.Read(0)
	return state == PipeBroken
}

// WithPipes wraps a driver that was made with the same options.
func WithPipes(sockets Driver, options Options, log *slog.Logger) *PipeDriver {
	return &PipeDriver{Driver: sockets, outputPolicy: newOutputPolicy(options, log)}
}

// Open serves a pipe as a client from the given origin. The loop must call wake whenever the pipe's
// state has changed or it has room again. Neither Open nor wake calls the pipe.
func (d *PipeDriver) Open(pipe Pipe, from Origin) (wake func()) {
	c := &pipeConnection{pipe: pipe, clientState: clientState{from: from}, isReady: true}
	d.opening = append(d.opening, c)
	return func() { d.enqueue(c) }
}

func (d *PipeDriver) enqueue(c *pipeConnection) {
	if !c.isReady && !c.closed {
		c.isReady = true
		d.ready = append(d.ready, c)
	}
}

// Wait implements Driver.
func (d *PipeDriver) Wait(deadline time.Duration) *Events {
	for _, c := range d.leaving {
		c.finishing = true
		d.afterOutput(c)
	}
	d.leaving = emptied(d.leaving)
	if len(d.opening)+len(d.ready)+len(d.drained)+len(d.lost) > 0 {
		deadline = 0
	}
	events := d.Driver.Wait(min(deadline, d.nextCheck))
	if len(d.pipes)+len(d.opening) == 0 {
		d.nextCheck = core.Never
		return events
	}
	d.now = d.options.Clock()
	for _, c := range d.opening {
		d.admit(c, events)
	}
	d.opening = emptied(d.opening)
	d.checkTimeouts()
	d.serveReady(events)
	d.flushPipes()
	d.reportLeftOver(events)
	return events
}

// emptied returns a list without its elements, for reuse.
func emptied(list []*pipeConnection) []*pipeConnection {
	clear(list)
	return list[:0]
}

// admit reports a new connection to the node, or sends it an error reply and closes it.
func (d *PipeDriver) admit(c *pipeConnection, events *Events) {
	var refusal string
	if c.id, refusal = d.reserve(&c.from); refusal != "" {
		c.closed = true
		c.pipe.Write([]byte(refusal))
		c.pipe.Close()
		return
	}
	for int(c.id) >= len(d.pipes) {
		d.pipes = append(d.pipes, nil)
	}
	d.pipes[c.id] = c
	c.active = d.now
	d.ready = append(d.ready, c)
	d.checkAt(d.nextIdleCheck())
	events.Opened = append(events.Opened, c.from.opened(c.id))
}

// serveReady reads once from each ready connection, until the iteration has enough input.
func (d *PipeDriver) serveReady(events *Events) {
	served, most := 0, d.options.readSize()
	d.input = d.input[:0]
	for waiting := len(d.ready); served < waiting && len(d.input) <= iterationSpace; served++ {
		c := d.ready[served]
		c.isReady = false
		if !c.closed {
			d.serve(c, most, events)
		}
	}
	rest := copy(d.ready, d.ready[served:])
	clear(d.ready[rest:])
	d.ready = d.ready[:rest]
}

// serve resumes a connection's output, and reads its input.
func (d *PipeDriver) serve(c *pipeConnection, most int, events *Events) {
	if c.blocked {
		d.touch(c)
	}
	// afterOutput enqueues a slowed connection again when it may read.
	reads := c.known() && !c.slowed
	if !reads {
		most = 0
	}
	input, state := c.pipe.Read(most)
	if len(input) > 0 {
		c.active = d.now
		start := len(d.input)
		d.input = append(d.input, input...)
		events.Batch.Inputs = append(events.Batch.Inputs, core.ClientInput{Client: c.id, Bytes: slices.Clip(d.input[start:])})
	}
	if state == PipeBroken {
		c.blocked = false
		if !c.onReset() {
			d.abandon(c)
			return
		}
		d.touch(c) // it may be paused, or the node may wait for its output to drain
		state = PipeEnded
		if len(input) > 0 {
			state = PipeReadable
		}
	}
	switch {
	case state == PipeReadable && reads:
		d.enqueue(c)
	case state == PipeEnded && reads && !c.ended:
		c.ended = true
		events.Ended = append(events.Ended, c.id)
		d.touch(c) // it may have been recalled
	}
}

// reportLeftOver adds the drained and the lost connections to the events.
func (d *PipeDriver) reportLeftOver(events *Events) {
	for _, c := range d.drained {
		if c.known() {
			events.Drained = append(events.Drained, c.id)
		}
	}
	d.drained = emptied(d.drained)
	for _, c := range d.lost {
		if c.known() && !c.leaving {
			c.leaving = true
			d.leaving = append(d.leaving, c)
			events.Closed = append(events.Closed, core.ClientClosed{Client: c.id, Overrun: c.overrun})
		}
	}
	d.lost = emptied(d.lost)
}

// checkTimeouts enforces all deadlines. It scans the connections only when a check is due.
func (d *PipeDriver) checkTimeouts() {
	if d.nextCheck > d.now {
		return
	}
	d.nextCheck = d.nextIdleCheck()
	for _, c := range d.pipes {
		switch {
		case c == nil:
		case c.known():
			d.checkClient(c)
		case c.until <= d.now:
			d.abandon(c)
		default:
			d.checkAt(c.until)
		}
	}
}

// checkClient closes a client that has given up, or has been idle or over the soft limit for too
// long.
func (d *PipeDriver) checkClient(c *pipeConnection) {
	if c.hasGivenUp(d.now, c.isBroken) {
		d.abandon(c)
	}
	if c.beyondSoft || c.slowed {
		c.creditIfStuck(d.now, c.hasInput)
		d.afterOutput(c)
	}
	if d.timedOut(&c.clientState) {
		d.lost = append(d.lost, c)
	}
}

// Configure implements Driver.
func (d *PipeDriver) Configure(options Options) {
	d.Driver.Configure(options)
	d.options = d.options.changed(options)
	d.checkAt(0)
}

// Shutdown implements Driver. It drops the output for which a pipe has no room, because the loop no
// longer learns of more.
func (d *PipeDriver) Shutdown(grace time.Duration) {
	for _, c := range d.pipes {
		if c != nil {
			d.release(c)
		}
	}
	d.Driver.Shutdown(grace)
}
