package core

import (
	"math"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/internal/env"
	"github.com/ember-cluster/ember/core/internal/store"
	"github.com/ember-cluster/ember/core/replies"
	"github.com/ember-cluster/ember/core/settings"
	"github.com/ember-cluster/ember/core/step"
)

// saves owns SAVE, BGSAVE, LASTSAVE and the save points. With a data log, the data are saved as
// soon as the log is synced. If the driver writes RDB files, a save also writes one (save_dump.go).
// Without a data log, the save points trigger that (save_points.go).
type saves struct {
	// diskWaits are the SAVE commands that wait for the data log.
	diskWaits []diskWait
	// until is the data log position for which a BGSAVE waits, or 0.
	until uint64
	// began is when the current or last save started.
	began time.Duration
	// took is the duration of the last save.
	took time.Duration
	// failed is set if the last save failed.
	failed bool
	// count is the number of successful saves.
	count uint64
	// savedChanges is Counters.Changes as of LASTSAVE.
	savedChanges uint64
	// next becomes LASTSAVE once the log is synced up to its position.
	next savePoint

	// dumping is set while the driver writes an RDB file.
	dumping bool
	// dumpPoint is the state at which that file began.
	dumpPoint savePoint
	// dumpWaits are the SAVE commands that wait for the file.
	dumpWaits []diskWait

	// points is the parsed save setting.
	points []settings.SavePoint
	// nextCheck is when the points are checked next, or Never if they do not apply.
	nextCheck time.Duration
	// stopping is not nil if the node stops once all keys are saved.
	stopping *step.StopOptions
	// stopReply is the reply to the SHUTDOWN that asked for that, or nil.
	stopReply *replies.Reply

	at       *step.Current
	context  *command.Context
	counters *Counters
	options  *Options
	settings *settings.Settings
	store    *store.Store
	dirty    *env.Dirty
}

type savePoint struct {
	position, changes uint64
	wall              int64
}

// diskWait is a client whose SAVE waits for the data log to reach a position.
type diskWait struct {
	reply    *replies.Reply
	position uint64
}

// updateSaved advances LASTSAVE and answers the saves that the synced data log now covers.
func (n *Node) updateSaved() {
	switch {
	case n.store.HasGap():
		return
	case n.store.AllSynced():
		n.saves.markAllSaved()
	case n.saves.next.position <= n.store.Synced():
		n.context.LastSave, n.saves.savedChanges = n.saves.next.wall, n.saves.next.changes
		n.saves.next = n.saves.now()
	}
	if n.saves.until > 0 && n.saves.until <= n.store.Synced() {
		n.endSave(false)
	}
	n.saves.answerWaits(n.store.Synced(), nil)
}

// markAllSaved records that all data are on disk.
func (s *saves) markAllSaved() {
	s.next = s.now()
	s.context.LastSave, s.savedChanges = s.next.wall, s.next.changes
}

func (s *saves) now() savePoint {
	return savePoint{position: s.store.Log().Last(), changes: s.counters.Changes, wall: s.at.Wall}
}

func (n *Node) endSave(failed bool) {
	n.saves.took, n.saves.until, n.saves.failed = n.at.Now-n.saves.began, 0, failed
	if !failed {
		n.saves.count++
	}
	n.updateGates()
}

// answerWaits answers the clients that wait for position or an earlier one.
func (s *saves) answerWaits(position uint64, outcome error) {
	s.diskWaits = slices.DeleteFunc(s.diskWaits, func(w diskWait) bool {
		if w.position > position {
			return false
		}
		w.reply.Answer(command.OutcomeReply(outcome), 0)
		s.dirty.Replies, s.dirty.Cluster = true, true
		return true
	})
}

// failSaves fails the saves that wait for the data log.
func (n *Node) failSaves(reason error) {
	if n.saves.until > 0 {
		n.endSave(true)
	}
	n.saves.answerWaits(math.MaxUint64, reason)
	n.dirty.Cluster = true // see store.Store.AnswerAcks
}

// Save implements command.Server.
func (n *Node) Save() error {
	if n.saves.writesDump() {
		return n.saves.beginDump()
	}
	if err := n.store.Unusable(); err != nil {
		return err
	}
	if n.saves.until > 0 {
		return command.ErrSaving
	}
	n.saves.began = n.at.Now
	if n.store.AllSynced() {
		n.saves.markAllSaved()
		n.endSave(false)
	} else {
		n.saves.until = n.store.Log().Last()
		n.store.SyncSoon()
	}
	return nil
}

// Saved implements command.Server.
func (n *Node) Saved(ctx *command.Context) {
	if n.saves.writesDump() {
		if err := n.saves.beginDump(); err != nil {
			ctx.Reply.Error(err.Error())
		} else {
			n.awaitDump()
		}
		return
	}
	switch err := n.store.Unusable(); {
	case err != nil:
		ctx.Reply.Error(err.Error())
	case n.store.AllSynced():
		n.saves.markAllSaved()
		ctx.Reply.Simple("OK")
	default:
		n.saves.diskWaits = append(n.saves.diskWaits, diskWait{n.answerLater(), n.store.Log().Last()})
		n.store.SyncSoon()
	}
}
