package save

import (
	"math"

	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/store/command"
)

// This file makes the driver write an RDB file for SAVE and BGSAVE. The driver fetches the keys
// like any client (package export):
//
//	SAVE ─► Options.SaveDump ─► driver: SYNC, file ─► DumpSaved ─► data log synced ─► OK

// writesDump reports whether a save writes an RDB file.
func (s *Saver) writesDump() bool { return s.saveDump != nil && s.settings.DumpFile != "" }

// beginDump asks the driver to write the RDB file.
func (s *Saver) beginDump() error {
	if s.dumping || s.until > 0 {
		return command.ErrSaving
	}
	if !s.store.Dumps.Possible() {
		return command.ErrLoading
	}
	if s.settings.AppendOnly {
		if err := s.store.Unusable(); err != nil {
			return err
		}
	}
	s.dumping = true
	s.beginSave()
	s.saveDump()
	s.store.SyncSoon()
	return nil
}

const errNoRoom command.Error = "ERR the disk has no room for a dump beside the data log"

// beginAutomaticDump is beginDump for a save point or a shutdown. It leaves the data log's reserve
// alone, because the node would refuse writes without it.
func (s *Saver) beginAutomaticDump() error {
	if s.until > 0 || s.store.HasRoomForDump() {
		return s.beginDump()
	}
	if !s.failed {
		s.at.Log(step.LogEvent{Event: step.DumpSkipped})
	}
	s.beginSave()
	s.endSave(true)
	return errNoRoom
}

// DumpSaved ends a save, or makes it wait for the data log, because a restart loads the keys from
// there. reason is the error, or empty if the file is durable.
func (s *Saver) DumpSaved(reason string) {
	if !s.dumping {
		return
	}
	s.dumping = false
	defer s.continueStop()
	s.diskWaits = append(s.diskWaits, s.dumpWaits...)
	s.dumpWaits = nil
	switch {
	case reason != "":
		s.Fail(command.Error("ERR " + reason))
		s.endSave(true)
		if s.stop != nil && s.stop.saving && s.stopNeedsDump() {
			s.cancelStop()
		}
	case s.store.Log().IsOpen() && s.store.Synced() < s.point.position:
		s.until = s.point.position
	default:
		s.endSave(false)
		if s.store.Log().IsOpen() {
			s.answerWaits(s.store.Synced(), nil)
		} else {
			s.answerWaits(math.MaxUint64, nil)
		}
	}
}

// awaitDump makes the current client's reply wait for the file.
func (s *Saver) awaitDump() {
	s.dumpWaits = append(s.dumpWaits, diskWait{s.clients.AnswerLater(), s.store.Log().Last()})
}
