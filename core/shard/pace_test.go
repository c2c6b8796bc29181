package shard

import (
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/step"
)

// TestRewriteKeepsUpWithWriters checks that heavy writes override the pause between pages.
func TestRewriteKeepsUpWithWriters(t *testing.T) {
	for name, c := range map[string]struct{ bytes, least, most int }{
		"nothing is written": {0, 300, 334},
		"76 MB/s":            {76_000, 500, 620},
	} {
		p := pace{Pace: step.Pace{Pause: rewritePause}}
		count, executed, written := 0, uint64(0), uint64(0)
		for now := time.Second; now < 2*time.Second; now += time.Millisecond {
			executed += 800
			written += uint64(c.bytes)
			if due := p.due(executed, written); due <= now {
				count++
				written += pageBytes
				p.note(now, due, executed, written)
			}
		}
		if count < c.least || count > c.most {
			t.Errorf("%s: %d pages in a second, want %d to %d", name, count, c.least, c.most)
		}
	}
}
