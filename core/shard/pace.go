package shard

import (
	"time"

	"github.com/ember-cluster/ember/core/step"
)

// pace decides when a Rewrite writes its next page. It follows step.Pace, but also writes at least
// one page for every bytesPerPage that clients write, because a rewrite must finish however fast
// the log grows. That page costs less than a tenth of the time of those clients' commands.
type pace struct {
	step.Pace
	// last is the time of the last page.
	last time.Duration
	// written is the log's total size at that time.
	written uint64
}

const (
	// rewritePause is the minimum pause between pages. It can be long, because no client waits for
	// a rewrite.
	rewritePause = 3 * time.Millisecond
	bytesPerPage = 4 * pageBytes
)

// due returns when the next page is due.
func (p *pace) due(commands, written uint64) time.Duration {
	if written-p.written >= bytesPerPage {
		return p.last
	}
	return p.Due(commands)
}

// note records that a page, due at the given time, is written now.
func (p *pace) note(now, due time.Duration, commands, written uint64) {
	p.Made(now, due, commands)
	p.last = now
	p.written = written
}
