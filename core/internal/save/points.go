package save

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

// SettingsChanged applies the save setting.
func (s *Saver) SettingsChanged() {
	s.points, s.NextCheck = s.settings.SavePoints(), step.Never
	if len(s.points) > 0 && !s.settings.AppendOnly && s.writesDump() {
		s.NextCheck = s.at.Now
	}
	s.host.RefusalChanged()
}

// RefusesWrites reports whether the last save failed and stop-writes-on-bgsave-error applies.
func (s *Saver) RefusesWrites() bool {
	return s.failed && s.NextCheck != step.Never && s.settings.StopWrites
}

// unsaved returns the number of changes since the last save.
func (s *Saver) unsaved() uint64 { return s.counters.Changes - s.savedChanges }

// CheckPoints starts a save if a save point is due.
func (s *Saver) CheckPoints() {
	s.NextCheck = s.at.Now + savePointInterval
	since := s.at.Now - s.began
	again := s.failed && since >= saveRetry
	for _, point := range s.points {
		due := (again || since >= time.Duration(point.Seconds)*time.Second) && s.unsaved() >= max(uint64(point.Changes), 1)
		if (due || again && s.RefusesWrites()) && !s.dumping && !s.store.Status.Loading {
			_ = s.beginDump() // if a save is running, the next check tries again
			return
		}
	}
}

// PointsDeadline returns when a save point may be due, or Never.
func (s *Saver) PointsDeadline() time.Duration {
	if s.NextCheck == step.Never || s.dumping || s.unsaved() == 0 && !s.RefusesWrites() {
		return step.Never
	}
	return s.NextCheck
}

// NeededBeforeStop reports whether the keys must be saved before the node stops.
func (s *Saver) NeededBeforeStop(options *step.StopOptions) bool {
	wanted := options.Save || len(s.points) > 0 && !options.NoSave
	return wanted && !s.settings.AppendOnly && s.writesDump() && !s.store.Status.Loading && s.unsaved() > 0
}

// SaveAndStop pauses writes and stops the node once all keys are saved.
func (s *Saver) SaveAndStop(options step.StopOptions, reply *replies.Reply) {
	if s.stopping != nil {
		return
	}
	s.stopping, s.stopReply = &options, reply
	s.host.Pause(false, step.Never)
	s.continueStop()
}

// continueStop stops the node if everything is saved. Otherwise it starts a save, because the one
// that just ended may have begun before the pause.
func (s *Saver) continueStop() {
	switch {
	case s.stopping == nil || s.dumping:
	case s.unsaved() == 0 || s.failed && s.stopping.Force:
		s.at.Emit(step.Effect{Kind: step.Stop, Stop: *s.stopping})
	default:
		if err := s.beginDump(); err != nil {
			s.cancelStop()
		}
	}
}

// cancelStop resumes service because the keys cannot be saved.
func (s *Saver) cancelStop() {
	if s.stopReply != nil {
		s.stopReply.Answer(command.OutcomeReply(command.ErrShutdown), 0)
		s.dirty.Replies = true
	}
	s.stopping, s.stopReply = nil, nil
	s.host.Unpause()
}

// Stop runs SHUTDOWN. It refuses while the data log has failed or is outdated, because
// some data then exist only in memory.
func (s *Saver) Stop(options command.StopOptions) error {
	switch {
	case options.Force, options.NoSave:
	case s.store.Log().Failure() != "" && s.store.Log().Kept() > 0:
		return command.ErrShutdown
	case s.store.Outdated():
		s.at.Log(step.LogEvent{Event: step.DataOutdated})
		return command.ErrShutdown
	}
	if s.NeededBeforeStop(&options) {
		s.SaveAndStop(options, s.clients.AnswerLater())
		return nil
	}
	s.at.Emit(step.Effect{Kind: step.Stop, Stop: options})
	return nil
}
