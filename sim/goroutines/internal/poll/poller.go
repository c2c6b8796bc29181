//go:build linux && (amd64 || arm64)

package poll

import (
	"time"

	"github.com/ember-cluster/ember/sim/goroutines/internal/caller"
	"github.com/ember-cluster/ember/sim/goroutines/internal/emberabi"
)

// IsRequest reports whether the number of a system call is that of a request to the poller.
func IsRequest(number uintptr) bool {
	return number >= emberabi.PollOpen && number <= emberabi.PollUnblock
}

// The results that package internal/poll expects.
const (
	pollReady = iota
	pollClosing
	pollTimedOut
)

// A Poller stands in for the runtime's network poller on one descriptor. Like that, it is
// edge-triggered.
type Poller struct {
	reading, writing direction
	closing          bool
}

type direction struct {
	seen     uint64        // Source.changes at the last reset or wait
	deadline time.Duration // or 0
}

// Request answers a request, whose arguments are the descriptor, the mode and a timeout.
func (p *Poller) Request(s *Source, c *caller.Call) int {
	mode := c.Int(1)
	switch c.Number {
	case emberabi.PollUnblock:
		p.closing = true
		s.changed.Broadcast()
	case emberabi.PollSetDeadline:
		timeout := time.Duration(c.Int(2))
		deadline := s.waiter.deadlineAfter(timeout)
		if timeout < 0 {
			deadline = s.waiter.process.Now()
		}
		if mode != 'w' {
			p.reading.deadline = deadline
		}
		if mode != 'r' {
			p.writing.deadline = deadline
		}
		s.changed.Broadcast()
	case emberabi.PollReset, emberabi.PollWait:
		if mode == 'w' {
			return p.wait(s, &p.writing, c.Number == emberabi.PollWait)
		}
		return p.wait(s, &p.reading, c.Number == emberabi.PollWait)
	}
	return pollReady
}

func (p *Poller) wait(s *Source, d *direction, block bool) int {
	for {
		switch {
		case p.closing:
			return pollClosing
		case s.waiter.hasPassed(d.deadline):
			return pollTimedOut
		case !block || d.seen != s.changes:
			d.seen = s.changes
			return pollReady
		}
		s.changed.Wait(d.deadline)
	}
}
