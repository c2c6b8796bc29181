package shard

import (
	"time"

	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/step/marks"
)

// stall limits how long clients wait for writes that a failed data log keeps from committing. The
// writes were executed and commit if the disk recovers, so no error would be true. The node closes
// the connections instead, as a deposed primary does.
type stall struct {
	// position is the last write when the stall began, or 0. Only its commit ends the stall,
	// because a failing log may be reopened and fail again any number of times.
	position uint64
	end      time.Duration
}

// checkStall begins or ends a stall, or closes the waiting connections once it has lasted for
// timeout.
func (c *Commits) checkStall(timeout time.Duration) {
	switch {
	case c.stall.position > 0 && !c.log.Awaits(c.stall.position):
		c.stall = stall{}
	case c.stallDeadline() <= c.at.Now:
		c.marks.Hit(marks.StallTimedOut)
		c.host.Abandon(false)
		c.stall = stall{}
	}
	stalled := c.status.LogFailed || c.log.Repairing()
	if c.stall.position == 0 && stalled && len(c.replies.Waiting()) > 0 {
		c.stall = stall{c.log.Written(), c.at.Now + timeout}
	}
}

func (c *Commits) stallDeadline() time.Duration {
	if c.stall.position == 0 || *c.held {
		return step.Never
	}
	return c.stall.end
}
