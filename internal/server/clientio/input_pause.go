package clientio

import "time"

// inputPause keeps the input of a client that has given up during a stall from running afterwards,
// over the writes that the application has made since.
//
// While the input is paused, the end of a long pipeline stays in the client's kernel, and so does
// the close after it. Reading on would take unbounded memory, and would not tell a client that has
// gone from one that has only closed its sending side. But only the first answers a reply with a
// reset. So after a long pause the input stays unread until a reply has had time to cause that.
type inputPause struct {
	// paused is set by Driver.PauseInput, since pausedAt.
	paused bool
	// hasReply is set by new output, and cleared when repliedAt records that during a pause.
	hasReply            bool
	pausedAt, repliedAt time.Duration
	// resetWait is how long a reset may take. It is 0 unless the input stays unread after a pause,
	// which it does until readAt.
	resetWait, readAt time.Duration
	// probed is set once a reply has been sent at the end of the pause.
	probed bool
}

const (
	// longPause is the shortest pause after which a client may have given up.
	longPause = 100 * time.Millisecond
	// The wait for a reset is a quarter of the pause, so that it slows a bulk load little, and at
	// most maxResetWait.
	maxResetWait = 250 * time.Millisecond
	// The wait for a reply is as long as the pause, and at most maxReplyWait. None comes after
	// CLIENT REPLY OFF.
	maxReplyWait = 3 * time.Second
)

// setPaused implements Driver.PauseInput.
func (p *outputPolicy) setPaused(c *clientState, paused bool) {
	if paused == c.paused {
		return
	}
	now := p.options.Clock()
	length := now - c.pausedAt
	c.paused = paused
	switch {
	case paused:
		c.pausedAt = now
	case length >= longPause && !c.from.Trusted:
		c.resetWait, c.readAt, c.probed = min(length/4, maxResetWait), now+min(length, maxReplyWait), false
		// The step that ended the pause has usually sent replies already.
		c.hasReply = c.hasReply || now-c.repliedAt < c.resetWait
		c.active = now
	}
}

// holdsInput reports whether the input of a client stays unread, during a pause or after it.
func (p *outputPolicy) holdsInput(c *clientState) bool {
	if c.hasReply {
		c.hasReply, c.repliedAt = false, p.options.Clock()
		if c.resetWait > 0 && !c.probed {
			c.probed, c.readAt = true, c.repliedAt+c.resetWait
		}
	}
	if c.resetWait > 0 {
		p.checkAt(c.readAt)
		return true
	}
	return !c.hungUp // the node must learn that the client has given up
}

// hasGivenUp ends the wait after a pause when it is due, unless the connection was reset. The
// driver must then abandon the client.
func (p *inputPause) hasGivenUp(now time.Duration, isReset func() bool) bool {
	if p.resetWait == 0 || now < p.readAt {
		return false
	}
	if p.probed && isReset() {
		return true
	}
	p.resetWait = 0
	return false
}
