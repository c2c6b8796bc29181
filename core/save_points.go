package core

import (
	"time"

	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/replies"
	"github.com/ember-cluster/ember/core/step"
)

// This file saves the keys of a node without a data log, as the save setting asks: when enough
// changes have accumulated for long enough, and before the node stops.

const (
	// savePointInterval is the time between two checks of the save points.
	savePointInterval = time.Second
	// saveRetry is the time from the start of a failed save to the next attempt.
	saveRetry = 5 * time.Second
)

// onSavePointsChanged applies the save setting.
func (n *Node) onSavePointsChanged() {
	n.saves.points, n.saves.nextCheck = n.settings.SavePoints(), Never
	if len(n.saves.points) > 0 && !n.settings.AppendOnly && n.saves.writesDump() {
		n.saves.nextCheck = n.at.Now
	}
	n.updateGates()
}

// refusesWrites reports whether the last save failed and stop-writes-on-bgsave-error applies.
func (s *saves) refusesWrites() bool {
	return s.failed && s.nextCheck != Never && s.settings.StopWrites
}

// unsaved returns the number of changes since the last save.
func (s *saves) unsaved() uint64 { return s.counters.Changes - s.savedChanges }

// checkPoints starts a save if a save point is due.
func (s *saves) checkPoints() {
	s.nextCheck = s.at.Now + savePointInterval
	since := s.at.Now - s.began
	again := s.failed && since >= saveRetry
	for _, point := range s.points {
		due := (again || since >= time.Duration(point.Seconds)*time.Second) && s.unsaved() >= max(uint64(point.Changes), 1)
		if (due || again && s.refusesWrites()) && !s.dumping && !s.store.Status.Loading {
			_ = s.beginDump() // if a save is running, the next check tries again
			return
		}
	}
}

// pointsDeadline returns when a save point may be due, or Never.
func (s *saves) pointsDeadline() time.Duration {
	if s.nextCheck == Never || s.dumping || s.unsaved() == 0 && !s.refusesWrites() {
		return Never
	}
	return s.nextCheck
}

// SavesAtEnd reports whether the keys must be saved before the node stops. If so, the driver stops
// it with an End event.
func (n *Node) SavesAtEnd() bool { return n.saves.neededBeforeStop(&step.StopOptions{}) }

func (s *saves) neededBeforeStop(options *step.StopOptions) bool {
	wanted := options.Save || len(s.points) > 0 && !options.NoSave
	return wanted && !s.settings.AppendOnly && s.writesDump() && !s.store.Status.Loading && s.unsaved() > 0
}

// End asks for a clean stop, like SHUTDOWN. A Stop effect follows once all keys are saved. None
// follows if the save fails.
type End struct{}

func (*End) event() {}

// saveAndStop pauses writes and stops the node once all keys are saved.
func (n *Node) saveAndStop(options step.StopOptions, reply *replies.Reply) {
	if n.saves.stopping != nil {
		return
	}
	n.saves.stopping, n.saves.stopReply = &options, reply
	n.Pause(false, Never)
	n.continueStop()
}

// continueStop stops the node if everything is saved. Otherwise it starts a save, because the one
// that just ended may have begun before the pause.
func (n *Node) continueStop() {
	switch {
	case n.saves.stopping == nil || n.saves.dumping:
	case n.saves.unsaved() == 0 || n.saves.failed && n.saves.stopping.Force:
		n.at.Emit(Effect{Kind: Stop, Stop: *n.saves.stopping})
	default:
		if err := n.saves.beginDump(); err != nil {
			n.cancelStop()
		}
	}
}

// cancelStop resumes service because the keys cannot be saved.
func (n *Node) cancelStop() {
	if n.saves.stopReply != nil {
		n.saves.stopReply.Answer(command.OutcomeReply(command.ErrShutdown), 0)
		n.dirty.Replies = true
	}
	n.saves.stopping, n.saves.stopReply = nil, nil
	n.Unpause()
}
