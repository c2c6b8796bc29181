package save

import (
	"time"

	"github.com/ember-cluster/ember/core/step"
)

// This file saves the keys as the save setting asks: when enough changes have accumulated for long
// enough. A failed save stops writes and a shutdown only if the user relies on the dump.

const (
	// savePointInterval is the time between two checks of the save points.
	savePointInterval = time.Second
	// saveRetry is the time from the start of a failed save to the next attempt.
	saveRetry = 5 * time.Second
)

// SettingsChanged applies the save setting.
func (s *Saver) SettingsChanged() {
	s.points = s.settings.SavePoints()
	s.NextCheck = step.Never
	if len(s.points) > 0 && s.writesDump() {
		s.NextCheck = s.at.Now
	}
	s.host.RefusalChanged()
}

// RefusesWrites reports whether the last save failed and stop-writes-on-bgsave-error applies.
func (s *Saver) RefusesWrites() bool {
	return s.failed && s.NextCheck != step.Never && s.settings.StopWrites && s.reliesOnDump()
}

// reliesOnDump reports whether only the dump keeps keys that the user expects to stay. A cache may lose
// any key, so it relies on its dump only if the user has set save, or has asked it to stop.
func (s *Saver) reliesOnDump() bool {
	isCache := s.settings.Eviction.Policy.EvictsAnyKey()
	asksToStop := s.settings.StopWritesGiven && s.settings.StopWrites
	return !s.settings.AppendOnly && (!isCache || !s.settings.DefaultSave || asksToStop)
}

// unsaved returns the number of changes since the last save.
func (s *Saver) unsaved() uint64 { return s.counters.Changes - s.savedChanges + s.loaded }

// CheckPoints starts a save if a save point is due.
func (s *Saver) CheckPoints() {
	s.NextCheck = s.at.Now + savePointInterval
	since := s.at.Now - s.began
	again := s.failed && since >= saveRetry && s.reliesOnDump()
	for _, point := range s.points {
		due := (again || int64(since/time.Second) >= point.Seconds) && s.unsaved() >= max(uint64(point.Changes), 1)
		if (due || (again && s.RefusesWrites())) && !s.dumping {
			_ = s.beginAutomaticDump() // if it cannot begin, the next check tries again
			return
		}
	}
}

// PointsDeadline returns when a save point may be due, or Never.
func (s *Saver) PointsDeadline() time.Duration {
	if s.NextCheck == step.Never || s.dumping || (s.unsaved() == 0 && !s.RefusesWrites()) {
		return step.Never
	}
	return s.NextCheck
}
