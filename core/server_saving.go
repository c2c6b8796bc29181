package core

import (
	"math"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/replies"
	"github.com/ember-cluster/ember/core/settings"
	"github.com/ember-cluster/ember/core/shard"
)

// saving is what the node knows of how much is on the disk. Every change is in the log, so the data are saved as soon as the disk has that.
type saving struct {
	// synced is up to where the log is durable, whatever appendfsync says. It has no gap once that is gapEnd or more.
	synced, gapEnd uint64
	// diskWaits are clients that have sent SAVE.
	diskWaits []diskWait
	// saveUntil is the position of the record for which a BGSAVE waits, 0 if there is none. saveBegun is when that began, saveTook how long the
	// last one took, saveFailed that it was in vain.
	saveUntil  uint64
	saveBegun  time.Duration
	saveTook   time.Duration
	saveFailed bool
	saves      uint64
	// savedChanges is how many changes there had been by the time of which the disk has all data: context.LastSave.
	savedChanges uint64
	// nextSave is a later time, and the record that the disk must have for it to count.
	nextSave savePoint
	loaded   loading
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
func (n *Node) noteSaved() {
	switch {
	case n.lacksData():
		return
	case n.isSaved():
		n.saveAll()
	case n.nextSave.position <= n.synced:
		n.context.LastSave, n.savedChanges = n.nextSave.wall, n.nextSave.changes
		n.nextSave = n.savePoint()
	}
	if n.saveUntil > 0 && n.saveUntil <= n.synced {
		n.endSave(false)
	}
	n.answerWaits(n.synced, nil)
}

// hasGap reports whether the log on disk lacks earlier changes, so that a restart would load older
// data.
func (n *Node) lacksData() bool { return n.round.Gap() || n.synced < n.gapEnd }

// allSynced reports whether every change so far is synced.
func (n *Node) isSaved() bool {
	return n.journal.IsOpen() && !n.round.Gap() && n.journal.Last() <= n.synced
}

// Outdated reports whether a restart would load old data, because CONFIG SET turned appendonly on
// and not all keys are written yet. A clean shutdown waits until it is false.
func (n *Node) Outdated() bool {
	return n.settings.AppendOnly && n.replay == nil && (!n.journal.IsOpen() || n.round.Gap())
}

// markAllSaved records that all data are on disk.
func (n *Node) saveAll() {
	n.nextSave = n.savePoint()
	n.context.LastSave, n.savedChanges = n.nextSave.wall, n.nextSave.changes
}

func (n *Node) savePoint() savePoint {
	return savePoint{position: n.journal.Last(), changes: n.counters.Changes, wall: n.at.Wall}
}

func (n *Node) endSave(failed bool) {
	n.saveTook, n.saveUntil, n.saveFailed = n.at.Now-n.saveBegun, 0, failed
	if !failed {
		n.saves++
	}
	n.refreshDuties()
}

// answerWaits answers the clients that wait for position or an earlier one.
func (n *Node) answerWaits(position uint64, outcome error) {
	n.diskWaits = slices.DeleteFunc(n.diskWaits, func(w diskWait) bool {
		if w.position > position {
			return false
		}
		w.reply.Answer(command.OutcomeReply(outcome), 0)
		n.relaxed, n.stirred = true, true
		return true
	})
}

// failSaves fails the saves that wait for the data log.
func (n *Node) failSaves(reason error) {
	if n.saveUntil > 0 {
		n.endSave(true)
	}
	n.answerWaits(math.MaxUint64, reason)
	n.stirred = true // see ackWaits.answer
}

// unusable returns why the data log cannot be written, or nil.
func (n *Node) canSave() error {
	if !n.journal.IsOpen() {
		return command.ErrNoLog
	}
	if reason := n.journal.Failure(); reason != "" {
		return command.LogFailed(reason)
	}
	return nil
}

// Save implements command.Server.
func (n *Node) Save() error {
	if n.dumps() {
		return n.beginDump()
	}
	if err := n.canSave(); err != nil {
		return err
	}
	if n.saveUntil > 0 {
		return command.ErrSaving
	}
	n.saveBegun = n.at.Now
	if n.isSaved() {
		n.saveAll()
		n.endSave(false)
	} else {
		n.saveUntil = n.journal.Last()
		n.sync()
	}
	return nil
}

// Saved implements command.Server.
func (n *Node) Saved(ctx *command.Context) {
	if n.dumps() {
		if err := n.beginDump(); err != nil {
			ctx.Reply.Error(err.Error())
		} else {
			n.awaitDump()
		}
		return
	}
	switch err := n.canSave(); {
	case err != nil:
		ctx.Reply.Error(err.Error())
	case n.isSaved():
		n.saveAll()
		ctx.Reply.Simple("OK")
	default:
		n.diskWaits = append(n.diskWaits, diskWait{n.answerLater(), n.journal.Last()})
		n.sync()
	}
}

// syncSoon requests an fsync, unless the fsync policy will cause one anyway.
func (n *Node) sync() {
	if n.journal.IsOpen() && n.settings.AppendFsync == settings.FsyncNever {
		n.at.Emit(Effect{Kind: Sync, Log: DataLog})
	}
}

// Rewrite implements command.Server.
func (n *Node) Rewrite() error {
	if err := n.canSave(); err != nil {
		return err
	}
	if n.round.Running() || n.roundAsked {
		return command.ErrRewriting
	}
	n.roundAsked = true
	return nil
}

// Reload implements command.Server.
func (n *Node) Reload() error {
	if n.replay != nil {
		return command.ErrLoading
	}
	old := n.space.Detach()
	loaded, last := n.space.Detach(), uint64(0)
	replay := shard.NewReplay(loaded)
	err := shard.WriteRound(old, func(position uint64, record []byte) error {
		last = position
		return replay.Read(position, record)
	})
	if err == nil {
		_, err = replay.End(last)
	}
	if err != nil {
		loaded = old
	}
	n.space.Attach(loaded)
	return err
}
