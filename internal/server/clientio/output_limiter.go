package clientio

import (
	"time"

	"github.com/ember-cluster/ember/core"
)

// outputLimiter applies backpressure and the output buffer limits to one client.
//
// A client that does not keep up with its replies is throttled: the driver stops reading from it
// and the node holds back its commands, so at most one burst of replies is buffered. But some
// clients write a whole pipeline before they read anything, and throttling them would deadlock. A
// client counts as stuck if it reads nothing for a while although it has unread input. It may then
// continue until its output queue has doubled, and so on up to client-output-buffer-limit.
type outputLimiter struct {
	// beyondSoft is set while the output queue exceeds the soft limit, which it has since
	// softSince.
	beyondSoft bool
	softSince  time.Duration
	// overrun is set if the client was closed for exceeding a limit.
	overrun bool
	// counted is this client's share of the driver's total.
	counted int
	// credit is the output queue allowed without throttling after the client was stuck. It is reset
	// when the output queue is empty.
	credit int
	// waiting is the size of the output queue at lastProgress, when the client last read something.
	waiting int
	// stuckTimeout is how long after lastProgress the client is checked again.
	lastProgress, stuckTimeout time.Duration
}

const (
	// A client is stuck after reading nothing for minStuckTimeout. If it has no input either, the
	// checks back off to one per maxStuckTimeout.
	minStuckTimeout = 50 * time.Millisecond
	maxStuckTimeout = 2 * time.Second
)

// maxUnauthenticatedOutput limits the output queue of a client that has not authenticated, which
// could otherwise fill the memory with NOAUTH errors.
const maxUnauthenticatedOutput = 64 << 10

// count updates the driver's total of queued bytes.
func (l *outputLimiter) count(sum *int, queued int) {
	*sum += queued - l.counted
	l.counted = queued
}

// mustRead reports whether the client must be throttled, and when to check whether it is stuck.
// blocked means that its socket is full. burst means that the node holds back its commands until
// the output has drained.
func (l *outputLimiter) mustRead(o *Options, queued int, blocked, burst bool) (must bool, again time.Duration) {
	if !blocked {
		l.credit, l.waiting = 0, 0
		return false, core.Never
	}
	if queued <= l.credit || !burst && queued <= o.Throttle {
		l.waiting = 0
		return false, core.Never
	}
	if l.waiting == 0 || queued < l.waiting {
		l.lastProgress, l.stuckTimeout = o.Clock(), minStuckTimeout
	}
	l.waiting = queued
	return true, l.lastProgress + l.stuckTimeout
}

// creditIfStuck lets a throttled client continue if it is stuck.
func (l *outputLimiter) creditIfStuck(now time.Duration, hasInput func() bool) {
	switch {
	case now < l.lastProgress+l.stuckTimeout:
	case hasInput():
		l.credit = 2 * l.waiting
	default:
		l.stuckTimeout = min(2*l.stuckTimeout, now-l.lastProgress+maxStuckTimeout)
	}
}

// checkLimits reports whether the client has exceeded its output buffer limit. If not, again is
// when the limit must be checked next.
func (l *outputLimiter) checkLimits(o *Options, client core.ClientID, queued int) (overrun bool, again time.Duration) {
	limit := o.OutputLimits[o.Class(client)]
	floods := queued > maxUnauthenticatedOutput && o.Unauthenticated != nil && o.Unauthenticated(client)
	if floods || limit.Hard > 0 && int64(queued) >= limit.Hard {
		l.overrun = true
		return true, core.Never
	}
	if limit.Soft == 0 || int64(queued) < limit.Soft {
		l.beyondSoft = false
		return false, core.Never
	}
	now := o.Clock()
	if !l.beyondSoft {
		l.beyondSoft, l.softSince = true, now
	}
	end := l.softSince + time.Duration(min(limit.SoftSeconds, int64(core.Never/time.Second)-int64(now/time.Second)-1))*time.Second
	l.overrun = now > end
	return l.overrun, end + time.Millisecond
}
