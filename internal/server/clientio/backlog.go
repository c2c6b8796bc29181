package clientio

import (
	"time"

	"github.com/ember-cluster/ember/core"
)

// backlog applies backpressure and the output buffer limits to one client.
//
// A client that does not keep up with its replies is throttled: the driver stops reading from it
// and the node holds back its commands, so at most one burst of replies is buffered. But some
// clients write a whole pipeline before they read anything, and throttling them would deadlock. A
// client counts as stuck if it reads nothing for a while although it has unread input. It may then
// continue until its backlog has doubled, and so on up to client-output-buffer-limit.
type backlog struct {
	// beyondSoft is set while the backlog exceeds the soft limit, which it has since softSince.
	beyondSoft bool
	softSince  time.Duration
	// overrun is set if the client was closed for exceeding a limit.
	overrun bool
	// counted is this client's share of the driver's total.
	counted int
	// credit is the backlog allowed without throttling after the client was stuck. It is reset when
	// the backlog is empty.
	credit int
	// waiting is the size of the backlog at lastProgress, when the client last read something.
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

// maxUnauthenticatedOutput limits the backlog of a client that has not authenticated, which could
// otherwise fill the memory with NOAUTH errors.
const maxUnauthenticatedOutput = 64 << 10

// count updates the driver's total of queued bytes.
func (b *backlog) count(sum *int, queued int) {
	*sum += queued - b.counted
	b.counted = queued
}

// mustRead reports whether the client must be throttled, and when to check whether it is stuck.
// blocked means that its socket is full. burst means that the node holds back its commands until
// the output has drained.
func (b *backlog) mustRead(o *Options, queued int, blocked, burst bool) (must bool, again time.Duration) {
	if !blocked {
		b.credit, b.waiting = 0, 0
		return false, core.Never
	}
	if queued <= b.credit || !burst && queued <= o.Throttle {
		b.waiting = 0
		return false, core.Never
	}
	if b.waiting == 0 || queued < b.waiting {
		b.lastProgress, b.stuckTimeout = o.Clock(), minStuckTimeout
	}
	b.waiting = queued
	return true, b.lastProgress + b.stuckTimeout
}

// creditIfStuck lets a throttled client continue if it is stuck.
func (b *backlog) creditIfStuck(now time.Duration, hasInput func() bool) {
	switch {
	case now < b.lastProgress+b.stuckTimeout:
	case hasInput():
		b.credit = 2 * b.waiting
	default:
		b.stuckTimeout = min(2*b.stuckTimeout, now-b.lastProgress+maxStuckTimeout)
	}
}

// checkLimits reports whether the client has exceeded its output buffer limit. If not, again is
// when the limit must be checked next.
func (b *backlog) checkLimits(o *Options, client core.ClientID, queued int) (overrun bool, again time.Duration) {
	limit := o.OutputLimits[o.Class(client)]
	floods := queued > maxUnauthenticatedOutput && o.Unauthenticated != nil && o.Unauthenticated(client)
	if floods || limit.Hard > 0 && int64(queued) >= limit.Hard {
		b.overrun = true
		return true, core.Never
	}
	if limit.Soft == 0 || int64(queued) < limit.Soft {
		b.beyondSoft = false
		return false, core.Never
	}
	now := o.Clock()
	if !b.beyondSoft {
		b.beyondSoft, b.softSince = true, now
	}
	end := b.softSince + time.Duration(min(limit.SoftSeconds, int64(core.Never/time.Second)-int64(now/time.Second)-1))*time.Second
	b.overrun = now > end
	return b.overrun, end + time.Millisecond
}
