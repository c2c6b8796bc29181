package shard

import (
	"time"

	"github.com/ember-cluster/ember/core/step"
)

// removal watches the driver remove the records that a rewrite has released. The log's files are
// at their largest then, and each removal waits for a sync, during which clients go on writing.
type removal struct {
	// measure is Options.MeasureLog.
	measure func() (size int64, removing bool)
	// ceiling is the size of the files above which the removal is behind, or 0 if none is watched.
	ceiling int64
	// measureAt is the size of the log from which the files may be above the ceiling.
	measureAt int64
	// announced is set once the step has ended in which the driver was told to remove.
	announced bool
	behind    bool

	at *step.Current
}

const (
	// maxGrowthInRemoval is how much the files may grow before the driver has removed as much.
	maxGrowthInRemoval = 64 << 20
	// removalPoll is how often the node measures the files while writes wait for a removal.
	removalPoll = 5 * time.Millisecond
)

// begin is called when a rewrite releases records. A removal that is still running keeps its
// ceiling.
func (r *removal) begin() {
	if r.measure == nil {
		return
	}
	if files, removing := r.measure(); r.ceiling == 0 || !removing {
		r.ceiling = files + int64(r.at.Scale.Of(maxGrowthInRemoval))
	}
	r.measureAt = 0
	r.announced = false
}

// endStep recomputes behind. size is that of the log without the released records.
func (r *removal) endStep(size int64) {
	if r.ceiling == 0 || size < r.measureAt {
		return
	}
	files, removing := r.measure()
	if r.announced && !removing {
		r.end()
		return
	}
	r.announced = true
	r.behind = files > r.ceiling
	r.measureAt = size + r.ceiling - files
}

// end stops watching.
func (r *removal) end() {
	r.ceiling = 0
	r.behind = false
}

// deadline returns when the node must measure again although nothing is written, or Never.
func (r *removal) deadline() time.Duration {
	if r.behind {
		return r.at.Now + removalPoll
	}
	return step.Never
}
