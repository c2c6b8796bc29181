package shard

import (
	"fmt"
	"math"

	"github.com/ember-cluster/ember/core/membership"
	"github.com/ember-cluster/ember/core/store/datalog"
)

// integrity knows what the data log would be worth if the node ended now. It tells the next boot
// in two places, and nothing else writes to either:
//
//   - The boot record, in the data log, claims that the log has every acknowledged entry.
//   - The flag, in the node log, withdraws that claim while the data log cannot do so itself.
//
// recoverIntegrity reads both after a restart. The type does no I/O and knows no other component.
type integrity struct {
	state logState
	// tailEnd is the position that must be synced before logTailAtRisk ends. It is unknownEnd
	// until the boot record that announces a weaker fsync policy is logged.
	tailEnd uint64
	// gapEnd is the position that must be synced before logGap ends. It is unknownEnd until the
	// rewrite that closes the gap is persisted.
	gapEnd uint64
	// oldCopyEnd is the position that must be synced before a power loss no longer brings back the
	// data from before a full sync. It is unknownEnd until the record that ends them is logged.
	oldCopyEnd uint64

	contents contentState
	// contentsEnd is the position that must be synced before contentsUnsynced ends, or 0 until
	// the log has every record of the full sync.
	contentsEnd uint64

	// boot is the number of this boot.
	boot uint64
	// since is the earliest boot since which the log has lost no acknowledged entry.
	since uint64
	// active is the last boot that may have acknowledged entries with this log. It is an earlier
	// one while this boot is idle, that is, while it only passes on that boot's claim.
	active uint64
	// claims is set if this boot keeps a boot record. A node that never replicated needs none.
	claims bool
	// logged is the last boot record of this boot. loggedAt is the position of its first copy,
	// because each rewrite repeats it.
	logged   datalog.BootRecord
	loggedAt uint64
}

const unknownEnd = math.MaxUint64

// logState says whether the data log has, or is about to get, all that the node has in memory.
type logState uint8

const (
	// logOff means appendonly no.
	logOff logState = iota
	// logLoading lasts until the log is replayed.
	logLoading
	// logIntact means that the log keeps what its boot record claims.
	logIntact
	// logTailAtRisk means that the log works, but that acknowledged entries may be missing until
	// its tail is synced, because it had failed or its fsync policy has become weaker.
	logTailAtRisk
	// logGap means that the log lacks earlier changes until a rewrite is synced.
	logGap
	// logStalled means that the log has failed under appendfsync always. The node acknowledges
	// nothing meanwhile, so the log stays intact.
	logStalled
	// logFailed means that the log has failed while acknowledged entries may not be synced.
	logFailed
	// logFailedInGap means that the log has failed in logGap.
	logFailedInGap

	logStates
)

// logEvent is what changes a logState.
type logEvent uint8

const (
	// turnedOff is CONFIG SET appendonly no.
	turnedOff logEvent = iota
	// restarted means that the log continues without some of its records: it was turned on, or a
	// failure has lost records that were written but not synced.
	restarted
	// writeFailed means that the disk has rejected a record.
	writeFailed
	// reopened means that a failed log continues where it stopped.
	reopened
	// ackedUnsynced means that the node may now acknowledge entries that a restart would count on,
	// although they are not synced.
	ackedUnsynced
	// gapSynced and tailSynced mean that the disk has reached gapEnd and tailEnd.
	gapSynced
	tailSynced

	logEvents
)

// logTransitions has the next state for each state and event. Any other pair is impossible.
// logLoading has no row, because only recoverIntegrity ends it.
var logTransitions = [logStates]map[logEvent]logState{
	logOff:        {restarted: logGap},
	logIntact:     {turnedOff: logOff, writeFailed: logStalled, ackedUnsynced: logTailAtRisk},
	logTailAtRisk: {turnedOff: logOff, writeFailed: logFailed, ackedUnsynced: logTailAtRisk, tailSynced: logIntact},
	logGap:        {turnedOff: logOff, writeFailed: logFailedInGap, ackedUnsynced: logGap, gapSynced: logTailAtRisk},
	logStalled: {
		turnedOff: logOff, writeFailed: logStalled, ackedUnsynced: logFailed, reopened: logIntact, restarted: logGap,
	},
	logFailed: {
		turnedOff: logOff, writeFailed: logFailed, ackedUnsynced: logFailed, reopened: logTailAtRisk, restarted: logGap,
	},
	logFailedInGap: {
		turnedOff: logOff, writeFailed: logFailedInGap, ackedUnsynced: logFailedInGap, reopened: logGap,
		restarted: logGap,
	},
}

func (s logState) String() string {
	return [logStates]string{
		"off", "loading", "intact", "tail at risk", "gap", "stalled", "failed", "failed in a gap",
	}[s]
}

func (e logEvent) String() string {
	return [logEvents]string{
		"turned off", "restarted", "write failed", "reopened", "acked unsynced", "gap synced", "tail synced",
	}[e]
}

// contentState says whether the keys are a state of the shard. It is independent of the logState,
// because a full sync may run in any of those.
type contentState uint8

const (
	contentsComplete contentState = iota
	// contentsIncomplete lasts while a full sync is running or needed.
	contentsIncomplete
	// contentsUnsynced lasts from the last page of a full sync until the disk has it. The replica
	// does not acknowledge that page meanwhile, and so cannot join the in-sync set.
	contentsUnsynced
)

// findings is what a restart has found on the disk.
type findings struct {
	// boot is the number of the new boot.
	boot       uint64
	appendOnly bool
	// link is what the node log said about the data log when the boot began.
	link membership.DataLogID
	// record is the last boot record in the data log, or zero.
	record datalog.BootRecord
	// endsInGap is set if the log ends in a gap that no rewrite has closed.
	endsInGap bool
}

// recoverIntegrity returns the first state of a boot.
func recoverIntegrity(f findings) integrity {
	i := integrity{state: logOff, boot: f.boot, since: f.boot, active: f.boot}
	if loggedIncomplete(f.record) {
		i.contents = contentsIncomplete
		i.claims = true // any log of this boot must say so too
	}
	if !f.appendOnly {
		return i
	}
	i.state = logIntact // what was loaded is all that this boot has
	// A log without an ID in the node log was turned off after its last boot record.
	withdrawn := f.link.ID == [16]byte{} || f.link.Cut || f.endsInGap
	if !withdrawn {
		// The idle boots have acknowledged nothing. The record may name one of them, if that ended
		// before its node log had reset the count.
		record := f.record
		if record.Boot < f.boot {
			record.Boot = min(record.Boot+f.link.IdleBoots, f.boot-1)
		}
		i.since = record.SinceAt(f.boot)
	}
	// This boot passes on what it has found, because it may end before the voters have registered
	// it and replication has started.
	if i.since < f.boot {
		i.active = f.record.Boot
	}
	i.claims = i.claims || i.idle()
	return i
}

func (i *integrity) idle() bool { return i.active < i.boot }

// activate is called before replication starts. listed is the boot in the node's in-sync entry, or
// 0. An entry names only a boot that has replicated, so one after active ran on another copy of the
// directory, and this log lacks what it acknowledged.
func (i *integrity) activate(listed uint64) {
	if listed > i.active {
		i.since = i.boot
	}
	i.active = i.boot
}

// handle makes a transition.
func (i *integrity) handle(event logEvent) {
	next, ok := logTransitions[i.state][event]
	if !ok {
		panic(fmt.Sprintf("core: the data log got the event %q in the state %q", event, i.state))
	}
	i.state = next
}

func (i *integrity) loading() bool { return i.state == logLoading }

// open reports whether mutations are logged, even if the disk currently rejects them.
func (i *integrity) open() bool { return i.state != logOff && i.state != logLoading }

// failed reports whether the disk currently rejects records.
func (i *integrity) failed() bool {
	return i.state == logStalled || i.state == logFailed || i.state == logFailedInGap
}

// hasGap reports whether a power loss would bring back the data from before a gap.
func (i *integrity) hasGap() bool { return i.state == logGap || i.state == logFailedInGap }

// rewritesGap reports whether even a clean restart would, because the rewrite has not ended.
func (i *integrity) rewritesGap() bool { return i.hasGap() && i.gapEnd == unknownEnd }

// flag returns the flag for the node log. A boot without a boot record has nothing to withdraw.
func (i *integrity) flag() bool {
	return i.logged.Whole && i.state != logIntact && i.state != logStalled
}

// restart records that the log continues without some of its records, and that a rewrite has begun.
func (i *integrity) restart() {
	i.handle(restarted)
	i.loggedAt = 0 // the rewrite repeats the record, and logGap lasts until that is synced
	i.tailEnd = 0
	i.gapEnd = unknownEnd
	i.oldCopyEnd = 0
	i.contentsEnd = 0
}

// fail records a failure of the disk. always says whether the policy is appendfsync always.
func (i *integrity) fail(always bool) {
	i.handle(writeFailed)
	if !always {
		i.handle(ackedUnsynced)
	}
}

// reopen records that a failed log is about to write its buffered records again, up to last.
func (i *integrity) reopen(last uint64) {
	i.handle(reopened)
	if i.tailEnd != unknownEnd {
		i.tailEnd = last
	}
	i.contentsEnd = 0
}

// setPolicy records the fsync policy of an open log that ends at last.
func (i *integrity) setPolicy(always bool, last uint64) {
	switch {
	case always:
		if i.tailEnd == unknownEnd { // the weaker policy has ended before it was logged
			i.tailEnd = last
		}
	case i.logged.Synced:
		i.handle(ackedUnsynced)
		i.tailEnd = unknownEnd
	case i.failed():
		i.handle(ackedUnsynced)
	}
}

// rewritten records that a rewrite is persisted up to a position. It reports whether that closes a
// gap, once it is synced too.
func (i *integrity) rewritten(position uint64) (closesGap bool) {
	if !i.rewritesGap() {
		return false
	}
	i.gapEnd = position
	return true
}

// sync records that the log is synced up to a position.
func (i *integrity) sync(position uint64) {
	if i.state == logGap && position >= i.gapEnd {
		i.handle(gapSynced)
	}
	if i.state == logTailAtRisk && position >= i.tailEnd {
		i.handle(tailSynced)
	}
}

// replicate records that replication has started, and whether it considers the keys incomplete.
func (i *integrity) replicate(incomplete bool) {
	i.claims = true
	switch {
	case incomplete:
		i.contents = contentsIncomplete
		i.contentsEnd = 0
	case i.contents == contentsIncomplete:
		i.contents = contentsUnsynced
	}
}

// syncContents takes the next step towards having a finished full sync on the disk, in a log that
// ends at last and is synced up to synced. It reports whether the log must be synced now.
func (i *integrity) syncContents(last, synced uint64) (syncNow bool) {
	switch {
	case i.contents != contentsUnsynced:
	case !i.open():
		i.contents = contentsComplete
	case loggedIncomplete(i.logged) || i.rewritesGap():
		// The record that completes the data is still to be written.
	case i.contentsEnd == 0:
		i.contentsEnd = last
		return true
	case synced >= i.contentsEnd:
		i.contents = contentsComplete
		i.contentsEnd = 0
	}
	return false
}

// loggedIncomplete reports whether a boot record says that a full sync has not finished.
func loggedIncomplete(record datalog.BootRecord) bool { return record.Void }

// bootRecord returns the boot record that an open log must end with. It is zero if it needs none.
func (i *integrity) bootRecord(always, stopping bool) datalog.BootRecord {
	if !i.claims {
		return datalog.BootRecord{}
	}
	return datalog.BootRecord{
		Boot: i.active, Since: i.since,
		Whole: true, Synced: always, Ended: stopping, Void: i.contents == contentsIncomplete,
	}
}

// recordLogged records that a result of bootRecord is in the log at a position. It reports whether
// the record withdraws a claim, so that the log should be synced now.
func (i *integrity) recordLogged(record datalog.BootRecord, position uint64) (weaker bool) {
	weaker = i.logged.Synced && !record.Synced
	if record != i.logged {
		i.loggedAt = position
	}
	i.logged = record
	if weaker {
		i.handle(ackedUnsynced)
		i.tailEnd = position
	}
	return weaker
}
