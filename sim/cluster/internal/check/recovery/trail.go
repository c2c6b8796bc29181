package recovery

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/sim/cluster/internal/check/monitor"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/model"
)

// trail links the two accounts of a boot's data: the records in its mirror, and the mutations in
// its ledger. The last record that a restart finds thus determines which mutations the node must
// have, and which it must not.
//
//	record                       41        42        43
//	ledger  ├────────────────────┼─────────┼─────────┤
//	        base                 checkpoints
type trail struct {
	*facts.Ledger
	disk *monitor.DiskAccount
	// before is the previous boot's trail, for disks that lose records from that far back.
	before *trail
	// checkpoints have ascending records. The first has the boot's last recovered record and offset
	// 0. There are none until the node has loaded its data.
	checkpoints []checkpoint
	// commands has the mutations that commands have made, in order. At a replica, an entry of the
	// primary's log counts as one command.
	commands []commandPart
	// committed is the offset up to which replies need not wait for the data log.
	committed int
	// offAt is the offset at which the log was last turned off, if hasBeenOff is set.
	offAt      int
	hasBeenOff bool
	// resumedAt is the first record since then with which the log had all data again, or 0.
	resumedAt uint64
}

// checkpoint says that the log up to a record holds no mutation from an offset on. If exact is set,
// it holds all earlier ones.
type checkpoint struct {
	record uint64
	offset int
	exact  bool
}

// commandPart is the offset of a mutation, and its command.
type commandPart struct {
	command
	offset int
}

// command identifies a command by its instant. An entry needs the replica's positions too, because a
// step can apply several.
type command struct {
	at      time.Duration
	applied replication.Position
	record  uint64
}

// find returns the index of the first checkpoint at a record or after it, and whether it is at it.
func (t *trail) find(record uint64) (int, bool) {
	return slices.BinarySearchFunc(t.checkpoints, record, func(c checkpoint, record uint64) int { return cmp.Compare(c.record, record) })
}

// add makes a checkpoint at the ledger's end, unless the record has one: later mutations belong to
// a later record.
func (t *trail) add(record uint64, exact bool) {
	if last := len(t.checkpoints) - 1; last < 0 || t.checkpoints[last].record < record {
		t.checkpoints = append(t.checkpoints, checkpoint{record, t.Len(), exact})
	}
}

// truncate records that the records after the given one are lost, and that new ones will take their
// positions.
func (t *trail) truncate(record uint64) {
	if len(t.checkpoints) == 0 || t.checkpoints[len(t.checkpoints)-1].record <= record {
		return
	}
	at, found := t.find(record)
	t.checkpoints = t.checkpoints[:at+1]
	if !found {
		t.checkpoints[at] = checkpoint{record: record, offset: t.checkpoints[at].offset}
	}
}

// commit records that clients may see the mutations up to a record, without an unfinished step.
func (t *trail) commit(record uint64) {
	for t.disk.Log != nil && !t.disk.Log.Ends(record) {
		record--
	}
	if after, _ := t.find(record + 1); after > 0 {
		t.committed = max(t.committed, t.checkpoints[after-1].offset)
	}
}

// turnOff records that the log is turned off.
func (t *trail) turnOff() {
	t.offAt = t.Len()
	t.hasBeenOff = true
	t.resumedAt = 0
}

// resume records that the log has all data if it ends with a record.
func (t *trail) resume(record uint64) { t.resumedAt = cmp.Or(t.resumedAt, record) }

// wasOff reports whether a log that ends with the record last, and has the data up to an offset, lacks
// a time in which it was off. The offset alone does not show that if nothing was written since.
func (t *trail) wasOff(last uint64, offset int) bool {
	hasResumed := t.resumedAt > 0 && last >= t.resumedAt
	return t.hasBeenOff && t.offAt >= offset && !hasResumed
}

// candidates returns the offsets whose data a restart may recover if the log ends with a record.
// There is one if the record has an exact checkpoint, and none if the log never reached it.
func (t *trail) candidates(last uint64) (offsets []int) {
	if t.disk.Log != nil {
		last = t.disk.Log.Effective(last)
	}
	upper, _ := t.find(last)
	if upper == len(t.checkpoints) {
		return nil
	}
	lower := upper
	for lower > 0 && (t.checkpoints[lower].record > last || !t.checkpoints[lower].exact) {
		lower--
	}
	for offset := range t.Mutations(t.checkpoints[lower].offset, t.checkpoints[upper].offset) {
		offsets = append(offsets, offset)
	}
	return append(offsets, t.checkpoints[upper].offset)
}

// recovered is the point in a boot's ledger from which a restart has continued.
type recovered struct {
	trail  *trail
	offset int
	data   model.Contents
}

// match finds the earliest point in the ledgers that fits a log which ends with the record last. It
// lies between two commands, and its data and the mutations in since together give the node's data.
func (t *trail) match(last uint64, since []byte, data *keyspace.Space) (recovered, error) {
	for t.before != nil && last < t.checkpoints[0].record {
		t = t.before
	}
	var partial error
	differs := errors.New("that record was never written")
	replay := facts.Ledger{Base: t.Base, Bytes: t.Bytes}
	for _, offset := range t.candidates(last) {
		base := replay.At(offset)
		continued := base
		if len(since) > 0 {
			continued = (&facts.Ledger{Base: base, Bytes: since}).At(len(since))
		}
		differs = continued.Compare(data)
		if differs != nil {
			continue
		}
		partial = t.checkBetweenCommands(offset)
		if partial == nil {
			return recovered{t, offset, base}, nil
		}
	}
	return recovered{}, cmp.Or(partial, differs)
}

// checkBetweenCommands returns an error if an offset lies within the mutations of one command.
func (t *trail) checkBetweenCommands(offset int) error {
	after, _ := slices.BinarySearchFunc(t.commands, offset, func(p commandPart, offset int) int { return cmp.Compare(p.offset, offset) })
	if after > 0 && after < len(t.commands) && t.commands[after].command == t.commands[after-1].command {
		return fmt.Errorf("it has only a part of the mutations of the command executed at %v", t.commands[after].at)
	}
	return nil
}
