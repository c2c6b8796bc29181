package core

import (
	"math"

	"github.com/ember-cluster/ember/core/command"
)

// dumping is the writing of a dump.rdb by the driver (SAVE, BGSAVE), which takes the keys as any client does: see exporting.
//
//	SAVE ──► Options.SaveDump ──► driver: SYNC, file ──► DumpSaved ──► the log has as much, too ──► OK
type dumping struct {
	// dumpRuns says that the driver is at it.
	dumpRuns bool
	// dumpPoint is where the node was when that began.
	dumpPoint savePoint
	// dumpWaits are the clients that have sent SAVE.
	dumpWaits []diskWait
}

// DumpSaved reports the outcome of Options.SaveDump.
type DumpSaved struct {
	// Reason is the error, or empty if the file is durable.
	Reason string
}

func (*DumpSaved) event() {}

// writesDump reports whether a save writes an RDB file.
func (n *Node) dumps() bool { return n.options.SaveDump != nil && n.settings.DumpFile != "" }

// beginDump asks the driver to write the RDB file.
func (n *Node) beginDump() error {
	if n.dumpRuns || n.saveUntil > 0 {
		return command.ErrSaving
	}
	if n.settings.AppendOnly {
		if err := n.canSave(); err != nil {
			return err
		}
	}
	n.dumpRuns, n.dumpPoint, n.saveBegun = true, n.savePoint(), n.at.Now
	n.options.SaveDump()
	n.sync()
	return nil
}

// dumpSaved ends a save, or makes it wait for the data log, because a restart loads the keys from
// there.
func (n *Node) dumpSaved(e *DumpSaved) {
	if !n.dumpRuns {
		return
	}
	n.dumpRuns = false
	defer n.goOnEnding()
	n.diskWaits, n.dumpWaits = append(n.diskWaits, n.dumpWaits...), nil
	switch {
	case e.Reason != "":
		n.failSaves(command.Error("ERR " + e.Reason))
		n.endSave(true)
		if n.ending != nil && !n.ending.Force {
			n.giveUpEnding()
		}
	case n.journal.IsOpen() && n.synced < n.dumpPoint.position:
		n.saveUntil = n.dumpPoint.position
	default:
		if n.context.LastSave < n.dumpPoint.wall || !n.journal.IsOpen() {
			n.context.LastSave, n.savedChanges = n.dumpPoint.wall, n.dumpPoint.changes
		}
		n.endSave(false)
		if n.journal.IsOpen() {
			n.answerWaits(n.synced, nil)
		} else {
			n.answerWaits(math.MaxUint64, nil)
		}
	}
}

// awaitDump makes the current client's reply wait for the file.
func (n *Node) awaitDump() {
	n.dumpWaits = append(n.dumpWaits, diskWait{n.answerLater(), n.journal.Last()})
}
