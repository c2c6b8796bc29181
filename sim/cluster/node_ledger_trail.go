package cluster

import (
	"math"
	"slices"
)

// logTrail maps the records of a node's data log to offsets in its ledger. The last record that a
// restart finds thus determines which mutations the node must have, and which it must not.
//
//	record                       41        42        43
//	ledger  ├────────────────────┼─────────┼─────────┤
//	        base                 checkpoints: ends of steps
type logTrail struct {
	// checkpoints are in order. The first has the boot's last recovered record and offset 0. There
	// are none if the node never loaded its data.
	checkpoints []checkpoint
	// parts has, in order, the records that hold an incomplete step or script. A restart ignores
	// them at the end of the log.
	parts []uint64
	// entries has the records of the checkpoints that precede the application of an entry. A
	// restart may lack the entries applied earlier in that step, because only a later record says
	// that they were.
	entries []uint64
	// before is the previous boot's ledger, for disks that lose records from that far back.
	before *ledger
	// committed is the offset up to which replies need not wait for the data log.
	committed int
	// gaps are where the log lacks mutations, because it was off or a failure lost unsynced
	// records.
	gaps []gap
	// offAt is the offset at which the log was last turned off, if hasBeenOff is set.
	offAt      int
	hasBeenOff bool
}

// gap starts after the record from, and a rewrite has closed it by the record to. Until then, a
// restart finds the data of one of the checkpoints in before.
type gap struct {
	from, to uint64
	before   []checkpoint
}

// checkpoint is the last appended record and the ledger's length at the end of a step.
type checkpoint struct {
	record uint64
	offset int
}

// addCheckpoint records the end of a step.
func (t *logTrail) addCheckpoint(record uint64, offset int) {
	if at := len(t.checkpoints) - 1; at < 0 || t.checkpoints[at] != (checkpoint{record, offset}) {
		t.checkpoints = append(t.checkpoints, checkpoint{record, offset})
	}
}

// wrote records that record is now the log's last, and whether it completes a step or script.
func (t *logTrail) wrote(record uint64, ends bool) {
	at, _ := slices.BinarySearch(t.parts, record)
	t.parts = t.parts[:at]
	if !ends {
		t.parts = append(t.parts, record)
	}
}

// lastWhole returns the last record that a restart applies if the log ends with record.
func (t *logTrail) lastWhole(record uint64) uint64 {
	for {
		if _, isPart := slices.BinarySearch(t.parts, record); !isPart {
			return record
		}
		record--
	}
}

// beginGap records that mutations are missing after record.
func (t *logTrail) beginGap(record uint64) {
	t.gaps = append(t.gaps, gap{record, math.MaxUint64, t.candidates(record)})
	t.endAt(record)
}

// endAt records that the records after the given one are lost, and that new ones will take their
// positions.
func (t *logTrail) endAt(record uint64) {
	for i := len(t.checkpoints) - 1; i >= 0 && t.checkpoints[i].record > record; i-- {
		t.checkpoints[i].record = record
	}
	for len(t.entries) > 0 && t.entries[len(t.entries)-1] > record {
		t.entries = t.entries[:len(t.entries)-1]
	}
}

// off records that the log is turned off at the given offset.
func (t *logTrail) off(offset int) {
	t.offAt = offset
	t.hasBeenOff = true
}

// wasOff reports whether the log was off at any time since the given offset.
func (t *logTrail) wasOff(offset int) bool { return t.hasBeenOff && t.offAt >= offset }

// closeGaps records that a rewrite is complete as of record.
func (t *logTrail) closeGaps(record uint64) {
	for i := range t.gaps {
		t.gaps[i].to = min(t.gaps[i].to, record)
	}
}

// candidates returns the checkpoints that a restart may recover if the log ends with record.
func (t *logTrail) candidates(record uint64) []checkpoint {
	all := slices.Clone(t.ends(record))
	for _, g := range t.gaps {
		if g.from <= record && record <= g.to {
			all = append(all, g.before...)
		}
	}
	return all
}

// ends returns the checkpoints that can match a log that ends with record. There is one, unless a
// step wrote several records, and none if the log never reached that record.
func (t *logTrail) ends(record uint64) []checkpoint {
	record = t.lastWhole(record)
	first, found := slices.BinarySearchFunc(t.checkpoints, record, compareRecord)
	switch {
	// later mutations without a record of their own belong to a later record
	case found && !slices.Contains(t.entries, record):
		return t.checkpoints[first : first+1]
	case first == 0 || first == len(t.checkpoints):
		return nil
	}
	before := first - 1
	for before > 0 && slices.Contains(t.entries, t.checkpoints[before].record) {
		before--
	}
	from, _ := slices.BinarySearchFunc(t.checkpoints, t.checkpoints[before].record, compareRecord)
	return t.checkpoints[from : first+1]
}

func compareRecord(s checkpoint, record uint64) int {
	switch {
	case s.record < record:
		return -1
	case s.record > record:
		return 1
	}
	return 0
}

// commit records that clients may see the mutations up to record.
func (t *logTrail) commit(record uint64) {
	after, _ := slices.BinarySearchFunc(t.checkpoints, t.lastWhole(record)+1, compareRecord)
	if after == 0 {
		return
	}
	first, _ := slices.BinarySearchFunc(t.checkpoints, t.checkpoints[after-1].record, compareRecord)
	t.commitOffset(t.checkpoints[first].offset)
}

// commitOffset records that clients may see the mutations up to an offset.
func (t *logTrail) commitOffset(offset int) { t.committed = max(t.committed, offset) }

// of returns the ledger of the boot that wrote record or started with it.
func (l *ledger) of(record uint64) *ledger {
	for l != nil && record < l.checkpoints[0].record {
		l = l.before
	}
	return l
}

// recordStepEnd adds a checkpoint to the ledger at the end of a step.
func (d *driver) recordStepEnd() {
	d.ledger.endAt(d.data.asked) // a log that is turned off drops the records of that step
	// A replica that moves to another shard does not log the last entries that it has applied.
	stops := d.ledger.checkpoints
	if d.monitor != nil && d.monitor.disk.abandoned && len(stops) > 0 && stops[len(stops)-1].record < d.data.asked {
		d.ledger.entries = append(d.ledger.entries, d.data.asked)
	}
	d.ledger.addCheckpoint(d.data.asked, d.ledger.Len())
	if d.data.policy != FsyncAlways { // replies do not wait for the log
		d.ledger.commitOffset(d.ledger.Len())
	}
}

// recordPersisted records that the replies that wait for the data log may now show its records up
// to position.
func (d *driver) recordPersisted(position uint64) {
	if d.data.policy == FsyncAlways && d.data.failure == nil {
		d.ledger.commit(position)
	}
}

// recordUnsyncedReplies is called before the settings change. The earlier commands of the step may
// have been answered without an fsync.
func (d *driver) recordUnsyncedReplies() {
	if d.data.policy != FsyncAlways {
		d.ledger.commitOffset(d.ledger.Len())
		d.losses.relied = max(d.losses.relied, d.node.DataLog().Last())
	}
}

// recordMidStep adds a checkpoint before a mutation if a record has ended within the step, because
// a restart may recover the data as they are now.
func (d *driver) recordMidStep() {
	// A closed log still numbers records for the replicas, but those never reach the disk.
	if !keepsData(d.data.policy) || d.data.loading || d.data.failure != nil || !d.node.DataLog().IsOpen() {
		return
	}
	position, ok := d.node.DataLog().Whole()
	// a replica logs an entry before it applies it, so that no record is open
	entry := !ok && d.facts.IsReplica() && !d.node.Replication().Incomplete()
	// The earlier parts of a step may hold only metadata. This is then the first sign of the
	// records that precede them.
	ok = ok || (!entry && d.node.DataLog().Last() > position)
	stops := d.ledger.checkpoints
	isNew := len(stops) == 0 || stops[len(stops)-1].record < position
	if (ok || entry) && position > d.data.asked && isNew {
		d.ledger.addCheckpoint(position, d.ledger.Len())
		if entry {
			d.ledger.entries = append(d.ledger.entries, position)
		}
	}
}
