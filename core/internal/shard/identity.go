package shard

import (
	"errors"
	"fmt"

	"github.com/ember-cluster/ember/core/membership"
)

// logLink owns the store's part of the node record.
//
// It makes sure that a node with keys on disk never starts without them, or with another node's.
// The data log has a random ID, which its ownership records carry. The node log stores the same ID
// and a position that the data log has reached:
//
//	node log   ID 7f3a… ─persisted─►                              ID, position 2 … position 812
//	data log                         ownership, ID 7f3a… ─persisted─►
//
// The node log gets the ID first, so a crash in between leaves a data log that is empty or has no
// ID, which verify accepts. The position is saved once per boot, after each rewrite, and with any
// other node record. A tool that assembles a data log on purpose, for example to salvage a damaged
// one, ends it with an ownership record that has no ID.
//
// It also carries the flag of [integrity] to the node log.
type logLink struct {
	node nodeLog
	// saved is what node records say about the data log, and found what the previous boot's did.
	saved, found membership.DataLogID
	// skipToBoot, if not 0, is the boot number that node records have in place of the current one.
	skipToBoot uint64
	// positionSaved is set once a node record has the data log's position since this boot and
	// since the last rewrite.
	positionSaved bool
	// flagPending is set from when the flag is raised until it is durable.
	flagPending bool
	// activePending is set from onActive until the node log no longer says that this
	// boot has acknowledged nothing.
	activePending bool
	// written is the last value that save has written at once, without its position.
	written membership.DataLogID
	// changePending is set from when written changes until that is durable.
	changePending bool
}

// nodeLog is the part of membership.Node that a logLink uses.
type nodeLog interface {
	SaveDataLog(log membership.DataLogID, skipToBoot uint64, now bool)
	LogFailure() error
	RecordDurable() bool
}

// noLogID is the ID of a data log that has none yet.
var noLogID [16]byte

// ErrDataLost stops a node whose data log is not the one that it wrote, or lacks records.
var ErrDataLost = errors.New("the node's keys are not there")

// verify compares the loaded data log, which has this ID and ends at last, with the node record.
func (l *logLink) verify(id [16]byte, last uint64) error {
	known := &l.saved
	switch {
	case known.ID == noLogID, id == noLogID && (last > 0 || known.Position == 0):
		return nil
	case last == 0:
		return fmt.Errorf("%w: the data log is empty, but record %d was on disk: its files were deleted or moved",
			ErrDataLost, known.Position)
	case id != known.ID:
		return fmt.Errorf("%w: the data log belongs to another node", ErrDataLost)
	case last < known.Position:
		return fmt.Errorf("%w: the data log ends at record %d, but record %d was on disk: "+
			"its last files were deleted, or it is an older copy",
			ErrDataLost, last, known.Position)
	}
	return nil
}

// onBoot is called before the boot's first node record. If counted is set, node records count this
// boot as idle until onActive. An idle boot has acknowledged nothing, so if it crashes, the next
// boot may still trust the boot record of an earlier one.
func (l *logLink) onBoot(counted bool) {
	l.saved = l.found
	l.saved.IdleBoots = 0
	if counted {
		l.saved.IdleBoots = l.found.IdleBoots + 1
	}
	l.save(false)
}

// onLoaded lowers the flag, which was about an earlier boot. unnamed says that the log has no ID,
// and so is not the one whose position the node knew. idle says that onActive will follow later.
func (l *logLink) onLoaded(unnamed, idle bool) {
	replaced := unnamed && l.saved.Position > 0
	if replaced {
		l.saved.Position = 0
	}
	l.saved.Cut = false
	if !idle {
		l.onActive()
	}
	l.save(replaced)
}

// onActive resets the count of idle boots, because this one is about to acknowledge entries.
func (l *logLink) onActive() {
	if l.saved.IdleBoots > 0 {
		l.saved.IdleBoots = 0
		l.activePending = true
		l.save(true)
	}
}

// save passes the store's part to the node log, which writes it now or with its next record.
func (l *logLink) save(now bool) {
	l.node.SaveDataLog(l.saved, l.skipToBoot, now)
	next := l.saved
	next.Position = 0
	if now && next != l.written {
		l.written = next
		l.changePending = true
	}
}

// awaitsChange reports whether the node log has yet to sync a change other than a new position.
// Rewrites can produce new positions as fast as the node log syncs them.
func (l *logLink) awaitsChange() bool { return l.changePending && !l.node.RecordDurable() }

// setID records which data log the node relies on, if any.
func (l *logLink) setID(id [16]byte) {
	if id != l.saved.ID {
		l.saved.ID = id
		l.saved.Position = 0
		l.save(true)
	}
}

// setPosition records that the data log is synced up to a position.
func (l *logLink) setPosition(synced uint64) {
	l.saved.Position = synced
	l.save(!l.positionSaved)
	l.positionSaved = true
}

// logEndsAt is called when the data log continues from last, which may be an earlier position.
func (l *logLink) logEndsAt(last uint64) {
	l.saved.Position = min(l.saved.Position, last)
	l.positionSaved = false
	l.save(false)
}

// setFlag raises or lowers the flag.
func (l *logLink) setFlag(raised bool) {
	if raised != l.saved.Cut {
		l.saved.Cut = raised
		l.flagPending = raised
		l.save(true)
	}
}

// checkDurable notices that the node log has synced what was pending.
func (l *logLink) checkDurable() {
	pending := l.flagPending || l.activePending || l.changePending
	if pending && l.node.LogFailure() == nil && l.node.RecordDurable() {
		l.flagPending = false
		l.activePending = false
		l.changePending = false
	}
}

// durable is false while the node log on disk would make a restart trust the data log too much.
func (l *logLink) durable() bool {
	l.checkDurable()
	return !l.flagPending && !l.activePending
}

// skipTo makes the next boot follow this boot number.
func (l *logLink) skipTo(boot uint64) {
	l.skipToBoot = boot
	l.save(true)
}
