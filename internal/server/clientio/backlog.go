package clientio

import (
	"time"

	"github.com/ember-cluster/ember/core"
)

// backlog judges what waits to be read by one client.
//
// A client that is sent more than it reads has to read first: nothing more is read from it, and the node holds its next commands. So it
// makes nobody keep more for it than a burst. But there are clients that send all of a long pipeline before they read anything. Such a
// one can send no more, and will not read: it would wait for ever. It is stuck when it takes nothing for a moment though there is more
// to be read from it. Then it may go on until twice as much waits, and so on, as far as client-output-buffer-limit lets it.
type backlog struct {
	// beyondSoft says that it is beyond the soft limit, since softSince.
	beyondSoft bool
	softSince  time.Duration
	// overrun says that the client was given up for it.
	overrun bool
	// counted is what the driver's sum has of this client.
	counted int
	// credit is how much may wait before the client has to read first, if it was stuck since all had left.
	credit int
	// waiting is how much waited when the client has last taken something, at lastTaken; patience is how long to wait from then on.
	waiting             int
	lastTaken, patience time.Duration
}

const (
	// minPatience is how long a client takes nothing before it counts as stuck. If it has nothing to say either, that is looked at more
	// and more seldom, up to maxPatience.
	minPatience = 50 * time.Millisecond
	maxPatience = 2 * time.Second
)

// count keeps the driver's sum of what waits.
func (b *backlog) count(sum *int, queued int) {
	*sum += queued - b.counted
	b.counted = queued
}

// mustRead reports whether the client has to read before it may go on, and when to ask whether it is stuck. blocked says that it does not
// take everything at once, burst that the node holds its commands until what was sent has left.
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
		b.lastTaken, b.patience = o.Clock(), minPatience
	}
	b.waiting = queued
	return true, b.lastTaken + b.patience
}

// relent lets a client that has to read go on if it is stuck.
func (b *backlog) relent(now time.Duration, hasInput func() bool) {
	switch {
	case now < b.lastTaken+b.patience:
	case hasInput():
		b.credit = 2 * b.waiting
	default:
		b.patience = min(2*b.patience, now-b.lastTaken+maxPatience)
	}
}

// judge reports whether the client must be given up. If not, again is when to judge next even if nothing happens.
func (b *backlog) judge(o *Options, client core.ClientID, queued int) (overrun bool, again time.Duration) {
	limit := o.OutputLimits[o.Class(client)]
	if limit.Hard > 0 && int64(queued) >= limit.Hard {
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
