//go:build linux && (amd64 || arm64)

package kernel

import (
	"time"

	"github.com/ember-cluster/ember/sim/goroutines/internal/caller"
)

// Requests to the poller, which overlay/added/poll.go.txt sends as system calls.
const (
	pollOpen = 1<<16 + iota
	pollReset
	pollWait
	pollSetDeadline
	pollUnblock
)

// The results that package internal/poll expects.
const (
	pollReady = iota
	pollClosing
	pollTimedOut
)

// A poller stands in for the runtime's network poller on one descriptor. Like that, it is
// edge-triggered.
type poller struct {
	reading, writing direction
	closing          bool
}

type direction struct {
	seen     uint64 // socket.changes at the last reset or wait
	deadline time.Time
}

// request answers a request, whose arguments are the descriptor, the mode and a timeout.
func (p *poller) request(s *socket, c *caller.Call) int {
	mode := c.Int(1)
	switch c.Number {
	case pollUnblock:
		p.closing = true
		s.changed.Broadcast()
	case pollSetDeadline:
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
	case pollReset, pollWait:
		if mode == 'w' {
			return p.wait(s, &p.writing, c.Number == pollWait)
		}
		return p.wait(s, &p.reading, c.Number == pollWait)
	}
	return pollReady
}

func (p *poller) wait(s *socket, d *direction, block bool) int {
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
