package migration

import (
	"time"

	"github.com/ember-cluster/ember/core/step"
)

// pace decides when an export copies its next page, and how large that is. It follows step.Pace,
// but copies faster than clients add data ahead of the cursor, so that every copy finishes.
type pace struct {
	step.Pace
	// bytes is the size of the node's data at the previous page.
	bytes int64
	// ahead is the size of the mutations since then that a later page must cover.
	ahead int64
}

const (
	// pagePause is the shortest time left to clients between two pages, and busyPause the time on a
	// busy node. A page costs the source and the target together about 350 µs.
	pagePause = time.Millisecond
	busyPause = 4 * time.Millisecond
	// A page copies catchUpFactor bytes for each byte that clients have added, because small keys
	// count more towards a page than they take in memory. mutationBytes is added for each mutation.
	catchUpFactor = 3
	mutationBytes = 32
)

func newPace() pace { return pace{Pace: step.Pace{Pause: pagePause, BusyPause: busyPause}} }

// owed returns how much the next page must copy to outpace the clients, given the size of the
// node's data. Overwriting keys adds nothing to copy, and neither does growth in other slots.
func (p *pace) owed(bytes int64) int {
	return int(min(catchUpFactor*max(min(p.ahead, bytes-p.bytes), 0), window))
}

// made records that a page, due at the given time, is copied now.
func (p *pace) made(now, due time.Duration, commands uint64, bytes int64) {
	p.Made(now, due, commands)
	p.bytes = bytes
	p.ahead = 0
}
