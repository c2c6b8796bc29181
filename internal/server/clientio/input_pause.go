package clientio

import "time"

// inputPause is the state of a client whose input stays unread: while its commands wait, and during the
// probe by which the node learns whether it has given up meanwhile (see Driver.ReportDrained).
//
// CLIENT PAUSE does not pause the input. The node goes on reading, and closes a client whose input
// does not fit in the cgroup.
type inputPause struct {
	// paused is set by Driver.PauseInput.
	paused bool
	// resetWait is how long a reset may take. It is 0 except in a probe.
	resetWait time.Duration
	// probeEnd is when the probe ends. It is 0 until the driver has written the reply.
	probeEnd time.Duration
}

// maxResetWait limits how long a probe delays a client.
const maxResetWait = 250 * time.Millisecond

// setPaused implements Driver.PauseInput.
func (p *outputPolicy) setPaused(c *clientState, paused bool) {
	c.paused = paused
	if !paused {
		c.active = p.options.Clock() // the client was not idle while the driver did not read
	}
}

// requestDrain implements Driver.ReportDrained.
func (p *outputPolicy) requestDrain(c *clientState, resetWait time.Duration) {
	c.reportDrained = true
	if resetWait > 0 && !c.from.Trusted {
		c.resetWait = max(min(resetWait, maxResetWait), p.options.MinResetWait)
		c.probeEnd = 0
	}
}

// holdsInput reports whether the input of a client that is paused or in a probe stays unread. The driver
// calls it after it has written the output, so the wait for a reset begins here.
func (p *outputPolicy) holdsInput(c *clientState) bool {
	if c.resetWait == 0 {
		return !c.hungUp // the node must learn that the client has given up
	}
	if c.probeEnd == 0 {
		c.probeEnd = p.options.Clock() + c.resetWait
	}
	p.checkAt(c.probeEnd)
	return true
}

// hasGivenUp ends a probe when it is due, unless the connection was reset. The driver must then abandon
// the client.
func (p *inputPause) hasGivenUp(now time.Duration, isReset func() bool) bool {
	if p.probeEnd == 0 || now < p.probeEnd {
		return false
	}
	if isReset() {
		return true
	}
	p.resetWait = 0
	p.probeEnd = 0
	return false
}
