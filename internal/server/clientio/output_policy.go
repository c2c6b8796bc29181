package clientio

import (
	"log/slog"
	"net"
	"time"

	"github.com/ember-cluster/ember/core"
)

// clientState is the part of a connection that is the same in all drivers. It belongs to the loop.
type clientState struct {
	// id identifies the connection to the node. It is reused only after the driver has released it.
	id   core.ClientID
	from Origin
	// tls is nil for a client without TLS.
	tls *tlsRecords
	// active is the time of the last read or write. It is accurate only with an idle timeout.
	active time.Duration

	// borrowed is the output since the last Flush, if it came in one piece. It is the node's
	// memory.
	borrowed []byte
	// queue holds all other output that waits for the connection. Either borrowed or queue is
	// empty.
	queue outputQueue
	// kept is set if the node will not reuse borrowed.
	kept bool
	// dirty is set while the connection is in the driver's dirty list.
	dirty bool
	// blocked is set while the connection accepts no more, and broken once it never will.
	blocked, broken bool
	// reportDrained is set if the node waits for the output to drain.
	reportDrained bool

	// slowed is set while the driver must not read, because of a pause or for backpressure.
	slowed bool
	// hungUp is set if the driver knows that no more input will arrive, and ended once it has read
	// all input.
	hungUp, ended bool

	// While leaving, the close is being reported to the node. While finishing, the node is done
	// with the connection.
	leaving, finishing bool
	// recalled is set by Driver.Recall, and session by Driver.Return.
	recalled bool
	session  []byte

	outputLimiter
	inputPause
}

// add queues bytes. See Driver.Send for kept.
func (c *clientState) add(bytes []byte, kept bool) {
	if c.borrowed == nil && c.queue.size == 0 {
		c.borrowed, c.kept = bytes, kept
		return
	}
	c.retain()
	c.queue.add(bytes, kept)
}

// retain moves the borrowed bytes into the queue.
func (c *clientState) retain() {
	if c.borrowed != nil {
		c.queue.add(c.borrowed, c.kept)
		c.borrowed = nil
	}
}

// queued returns the number of unwritten bytes.
func (c *clientState) queued() int {
	if c.tls != nil {
		return len(c.borrowed) + c.queue.size + len(c.tls.wire.out)
	}
	return len(c.borrowed) + c.queue.size
}

// first returns the next piece of the node's output. It is empty only if there is none.
func (c *clientState) first() []byte {
	if c.borrowed != nil {
		return c.borrowed
	}
	return c.queue.first()
}

// advance removes n bytes of first from the output.
func (c *clientState) advance(n int) {
	switch {
	case c.borrowed == nil:
		c.queue.advance(n)
	case n == len(c.borrowed):
		c.borrowed = nil
	default:
		c.borrowed = c.borrowed[n:]
	}
}

// drop discards the unwritten output, and all that follows.
func (c *clientState) drop() {
	c.broken, c.borrowed = true, nil
	c.queue.clear()
	if c.tls != nil {
		c.tls.discard()
	}
}

// onReset discards the output of a client that has closed or reset its connection. It reports whether
// the driver must still read the input that has arrived, and then list the client in Events.Ended. A
// client that sends a pipeline and closes expects it to run, although the first reply causes a reset.
func (c *clientState) onReset() (readsOn bool) {
	c.drop()
	c.hungUp = true
	hasGivenUp := c.resetWait > 0
	return !hasGivenUp && !c.recalled && !c.finishing
}

// giveBack passes the client to its Origin.Return, on the given socket.
func (c *clientState) giveBack(socket net.Conn) {
	if c.tls != nil {
		socket = c.tls.leaveLoop(socket)
	}
	c.from.Return(socket, c.session)
}

// outputPolicy decides what becomes of a driver's clients. It does no I/O: the driver carries out
// its actions.
type outputPolicy struct {
	options Options
	log     *slog.Logger
	// totalQueued counts the unwritten bytes of all clients.
	totalQueued int
	// nextCheck is when the driver's checkTimeouts must run next, or core.Never.
	nextCheck time.Duration
	// now is the time at the start of the iteration.
	now time.Duration
}

func newOutputPolicy(options Options, log *slog.Logger) outputPolicy {
	p := outputPolicy{options: options, log: log}
	p.nextCheck = p.nextIdleCheck()
	return p
}

// actions is a set of things to do with a connection, in the order of the constants.
type actions uint8

const (
	doAbandon       actions = 1 << iota // discard the output, and report the client as closed
	doThrottle                          // stop or resume reading, as slowed says
	doReportDrained                     // list it in the next Events.Drained
	doRecall                            // stop reading for good, and report the client as closed
	doLimitWait                         // give the last output lastReplyTimeout
	doRelease                           // close or return the connection
)

// decide is called whenever a client's flags or its queued bytes have changed. It enforces the
// limits and applies backpressure. It usually returns no action.
func (p *outputPolicy) decide(c *clientState, queued int) (do actions) {
	c.count(&p.totalQueued, queued)
	if (queued > 0 || c.beyondSoft) && !c.from.Trusted && !c.broken {
		overrun, again := c.checkLimits(&p.options, c.id, queued)
		p.checkAt(again)
		if overrun {
			p.log.Warn("client closed: output buffer limit exceeded", "remote", c.from.String(), "queued_bytes", queued)
			c.broken = true
			do |= doAbandon
		}
	}
	blocked := c.blocked && !c.broken
	slow, again := c.mustRead(&p.options, queued, blocked, c.reportDrained)
	p.checkAt(again)
	paused := (c.paused || c.resetWait > 0) && p.holdsInput(c)
	if slowed := slow || paused; slowed != c.slowed {
		c.slowed = slowed
		do |= doThrottle
	}
	if c.reportDrained && !slow && c.resetWait == 0 {
		c.reportDrained = false
		do |= doReportDrained
	}
	switch {
	case c.finishing && blocked:
		do |= doLimitWait
	case c.finishing:
		do |= doRelease
	case c.recalled && (!blocked || c.ended):
		do |= doRecall
	}
	return do
}

// timedOut reports whether a client must be closed because it has been idle for too long.
func (p *outputPolicy) timedOut(c *clientState) bool {
	idle := p.options.IdleTimeout
	if idle == 0 || c.active+idle > p.now || c.from.Trusted || p.options.mayIdle(c.id) {
		return false
	}
	p.log.Debug("client closed: idle timeout", "remote", c.from.String())
	return true
}

// nextIdleCheck returns when to look for idle clients again, or core.Never.
func (p *outputPolicy) nextIdleCheck() time.Duration {
	if p.options.IdleTimeout == 0 {
		return core.Never
	}
	return p.now + max(p.options.IdleTimeout/idleChecks, time.Millisecond)
}

// checkAt schedules the driver's checkTimeouts no later than at.
func (p *outputPolicy) checkAt(at time.Duration) { p.nextCheck = min(p.nextCheck, at) }
