package clientio

import "time"

// Pause says whether and why a client's input stays unread.
type Pause uint8

// The values of Pause.
const (
	NotPaused    Pause = iota
	AwaitingTurn       // its commands will follow those of others, or the drain of its output
	Stalled            // its commands wait for the disk or for other nodes
)

// inputPause keeps the input of a client that has given up during a stall from running afterwards,
// over the writes that the application has made since.
//
// While the input is paused, the end of a long pipeline stays in the client's kernel, and so does
// the close after it. Reading on would take unbounded memory, and would not tell a client that has
// gone from one that has only closed its sending side. But only the first answers a reply with a
// reset. So after a long stall the input stays unread until a reply has had time to cause that.
// The node has read a few hundred kB of commands already. It holds those that newer writes may have
// overtaken until the output has drained, so the driver does not report that any sooner either.
//
// CLIENT PAUSE does not pause the input. The node goes on reading, and closes a client whose input
// does not fit in the cgroup.
type inputPause struct {
	// pause is set by Driver.PauseInput. The last stall began at pausedAt.
	pause Pause
	// hasReply is set by new output, and cleared when repliedAt records that during a pause.
	hasReply            bool
	pausedAt, repliedAt time.Duration
	// resetWait is how long a reset may take. It is 0 unless the input stays unread after a pause,
	// which it does until readAt.
	resetWait, readAt time.Duration
	// probed is set once a reply has been sent at the end of the pause.
	probed bool
	// lastPause is the length of the last pause that was followed by such a wait.
	lastPause time.Duration
}

const (
	// longPause is the shortest stall after which a client may have given up.
	longPause = 100 * time.Millisecond
	// The wait for a reset is a quarter of the pause, and at most maxResetWait.
	maxResetWait = 250 * time.Millisecond
	// The wait for a reply is as long as the pause, and at most maxReplyWait. None comes after
	// CLIENT REPLY OFF.
	maxReplyWait = 3 * time.Second
	// A bulk load on a slow disk is paused again and again. A pause repeats the last one if it
	// begins within repeatGap and is at most twice as long. The client has just shown that it waits
	// for about that long, so both waits are divided by repeatDivisor.
	repeatGap     = time.Second
	repeatDivisor = 8
)

// isInLongStall reports whether a client that resets its connection now has given up.
func (p *inputPause) isInLongStall(now time.Duration) bool {
	return p.pause == Stalled && now-p.pausedAt >= longPause
}

// isInDoubt reports whether a client may have given up without the driver knowing it yet.
func (p *outputPolicy) isInDoubt(c *clientState) bool {
	return c.resetWait > 0 || c.isInLongStall(p.options.Clock())
}

// setPaused implements Driver.PauseInput.
func (p *outputPolicy) setPaused(c *clientState, pause Pause) {
	if pause == c.pause {
		return
	}
	now := p.options.Clock()
	endsLongStall := c.isInLongStall(now)
	c.pause = pause
	switch {
	case pause == Stalled:
		c.pausedAt = now
	case endsLongStall && !c.from.Trusted && !c.ended: // the node judges a client whose input has ended
		p.beginWait(c, now, now-c.pausedAt)
	}
}

// beginWait keeps the input unread after a long stall.
func (p *outputPolicy) beginWait(c *clientState, now, pause time.Duration) {
	outlastedLast := c.lastPause > 0 && c.resetWait == 0
	if getsNoReplies := !c.probed && !c.hasReply && c.repliedAt < c.readAt; outlastedLast && getsNoReplies {
		c.active = now
		return
	}
	repeats := outlastedLast && c.pausedAt-c.readAt < repeatGap && pause <= 2*c.lastPause
	c.lastPause = pause
	if repeats {
		pause /= repeatDivisor
	}
	c.resetWait = max(min(pause/4, maxResetWait), p.options.MinResetWait)
	c.readAt, c.probed = now+max(min(pause, maxReplyWait), c.resetWait), false
	// The step that ended the pause has usually sent replies already.
	c.hasReply = c.hasReply || now-c.repliedAt < min(c.resetWait, maxResetWait)
	c.active = c.readAt // the client is not idle while the driver does not read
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
