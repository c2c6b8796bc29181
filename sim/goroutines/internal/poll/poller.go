//go:build linux && (amd64 || arm64)

package poll

import (
	"time"

	"github.com/ember-cluster/ember/sim/goroutines/internal/caller"
)

// Requests to the poller, which overlay/added/poll.go.txt sends as system calls.
const (
	RequestOpen = 1<<16 + iota
	requestReset
	requestWait
	requestSetDeadline
	requestUnblock
)

// IsRequest reports whether the number of a system call is that of a request to the poller.
func IsRequest(number uintptr) bool { return number >= RequestOpen && number <= requestUnblock }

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
	seen     uint64 // Source.changes at the last reset or wait
	deadline time.Time
}

// Request answers a request, whose arguments are the descriptor, the mode and a timeout.
func (p *Poller) Request(s *Source, c *caller.Call) int {
	mode := c.Int(1)
	switch c.Number {
	case requestUnblock:
		p.closing = true
		s.changed.Broadcast()
	case requestSetDeadline:
		var deadline time.Time
		if timeout := time.Duration(c.Int(2)); timeout != 0 {
			deadline = time.Now().Add(timeout)
		}
		if mode != 'w' {
			p.reading.deadline = deadline
		}
		if mode != 'r' {
			p.writing.deadline = deadline
		}
		s.changed.Broadcast()
	case requestReset, requestWait:
		if mode == 'w' {
			return p.wait(s, &p.writing, c.Number == requestWait)
		}
		return p.wait(s, &p.reading, c.Number == requestWait)
	}
	return pollReady
}

func (p *Poller) wait(s *Source, d *direction, block bool) int {
	for {
		switch {
		case p.closing:
			return pollClosing
		case hasPassed(d.deadline):
			return pollTimedOut
		case !block || d.seen != s.changes:
			d.seen = s.changes
			return pollReady
		}
		await(s.changed, d.deadline)
	}
}
