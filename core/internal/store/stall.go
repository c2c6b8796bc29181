package store

import (
	"time"

	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/step"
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

// checkStall begins or ends a stall, or closes the waiting connections.
func (s *Store) checkStall() {
	switch {
	case s.stall.position > 0 && !s.log.Awaits(s.stall.position):
		s.stall = stall{}
	case s.stallDeadline() <= s.at.Now:
		s.marks.Hit(marks.StallTimedOut)
		s.host.Abandon(false)
		s.stall = stall{}
	}
	if s.stall.position == 0 && s.Status.LogFailed && s.CommitsStalled() && len(s.replies.Waiting()) > 0 {
		s.stall = stall{s.log.Written(), s.at.Now + s.DecisionTimeout()}
	}
}

func (s *Store) stallDeadline() time.Duration {
	if s.stall.position == 0 || s.held {
		return step.Never
	}
	return s.stall.end
}
