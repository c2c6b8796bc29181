package core

import (
	"math"

	"github.com/ember-cluster/ember/core/command"
)

// This file makes the driver write an RDB file for SAVE and BGSAVE. The driver fetches the keys
// like any client (export.go):
//
//	SAVE ─► Options.SaveDump ─► driver: SYNC, file ─► DumpSaved ─► data log synced ─► OK

// DumpSaved reports the outcome of Options.SaveDump.
type DumpSaved struct {
	// Reason is the error, or empty if the file is durable.
	Reason string
}

func (*DumpSaved) event() {}

// writesDump reports whether a save writes an RDB file.
func (s *saves) writesDump() bool { return s.options.SaveDump != nil && s.settings.DumpFile != "" }

// beginDump asks the driver to write the RDB file.
func (s *saves) beginDump() error {
	if s.dumping || s.until > 0 {
		return command.ErrSaving
	}
	if s.settings.AppendOnly {
		if err := s.store.Unusable(); err != nil {
			return err
		}
	}
	s.dumping, s.dumpPoint, s.began = true, s.now(), s.at.Now
	s.options.SaveDump()
	s.store.SyncSoon()
	return nil
}

// dumpSaved ends a save, or makes it wait for the data log, because a restart loads the keys from
// there.
func (n *Node) dumpSaved(e *DumpSaved) {
	if !n.saves.dumping {
		return
	}
	n.saves.dumping = false
	defer n.continueStop()
	n.saves.diskWaits, n.saves.dumpWaits = append(n.saves.diskWaits, n.saves.dumpWaits...), nil
	switch {
	case e.Reason != "":
		n.failSaves(command.Error("ERR " + e.Reason))
		n.endSave(true)
		if n.saves.stopping != nil && !n.saves.stopping.Force {
			n.cancelStop()
		}
	case n.store.Log().IsOpen() && n.store.Synced() < n.saves.dumpPoint.position:
		n.saves.until = n.saves.dumpPoint.position
	default:
		if n.context.LastSave < n.saves.dumpPoint.wall || !n.store.Log().IsOpen() {
			n.context.LastSave, n.saves.savedChanges = n.saves.dumpPoint.wall, n.saves.dumpPoint.changes
		}
		n.endSave(false)
		if n.store.Log().IsOpen() {
			n.saves.answerWaits(n.store.Synced(), nil)
		} else {
			n.saves.answerWaits(math.MaxUint64, nil)
		}
	}
}

// awaitDump makes the current client's reply wait for the file.
func (n *Node) awaitDump() {
	n.saves.dumpWaits = append(n.saves.dumpWaits, diskWait{n.answerLater(), n.store.Log().Last()})
}
