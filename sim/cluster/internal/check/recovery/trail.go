package recovery

import (
	"cmp"
	"math"
	"slices"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/settings"
	"github.com/ember-cluster/ember/core/shard"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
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
	t.openGap(record)
	t.endAt(record)
}

// openGap records that a restart finds the data as of record, until a rewrite or a full sync ends.
func (t *logTrail) openGap(record uint64) {
	before := t.candidates(record)
	// A record that is appended only after the log's repair has no checkpoint of its own. The steps
	// during the failure all have the last record before it.
	if last := len(t.checkpoints) - 1; last >= 0 && t.checkpoints[last].record < record {
		from, _ := slices.BinarySearchFunc(t.checkpoints, t.checkpoints[last].record, compareRecord)
		before = append(before, t.checkpoints[from:]...)
	}
	t.gaps = append(t.gaps, gap{record, math.MaxUint64, before})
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
		if record < g.from || g.to < record {
			continue
		}
		// A gap has the checkpoints of all earlier open gaps, so each would double the duplicates.
		for _, c := range g.before {
			if !slices.Contains(all, c) {
				all = append(all, c)
			}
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

func compareRecord(s checkpoint, record uint64) int { return cmp.Compare(s.record, record) }

// watchTrail keeps the trail of the boot's data log.
func (b *boot) watchTrail() {
	b.StepBegins.Subscribe(b.recordReport)
	b.SettingsChange.Subscribe(b.recordSettings)
	b.Applies.Call(b.recordMidStep)
	b.Recorded.Subscribe(func(m *facts.Mutation) {
		if m.At > 0 && !b.MovesKeys() && !b.IsReplica() {
			b.ledger.commands = append(b.ledger.commands, commandPart{m.At, m.From})
		}
	})
	b.Outputs.Subscribe(b.recordOutput)
	b.StepEnds.Subscribe(b.recordStepEnd)
}

// recordReport records what the driver is about to tell the node about its data log.
func (b *boot) recordReport(step *facts.Step) {
	switch e := step.Event.(type) {
	case *core.Persisted:
		if e.Log != core.DataLog {
			return
		}
		if !e.Written {
			b.recordSynced(e.Position)
		}
		b.recordPersisted(e.Position)
	case *core.LogReopened:
		// The node appends the later records again if it still has them.
		lacksRecords := !b.DataLog().IsOpen() || e.Position < b.DataLog().LastPersisted()
		if e.Log == core.DataLog && b.KeepsData() && lacksRecords {
			b.ledger.beginGap(e.Position)
		}
	}
}

// recordSettings is called before the settings change. The earlier commands of the step may have
// been answered without an fsync.
func (b *boot) recordSettings(changed *settings.Settings) {
	if !b.KeepsData() {
		return
	}
	if !b.Driver.Loads() && b.Driver.Fsync() != settings.FsyncAlways {
		b.ledger.commitOffset(b.ledger.Len())
	}
	if !changed.AppendOnly {
		b.ledger.off(b.ledger.Len())
	}
}

func (b *boot) recordOutput(effect *core.Effect) {
	switch {
	case effect.Log != core.DataLog || b.Driver.LogFailed(core.DataLog):
	case effect.Kind == core.Append: // even a write that fails may leave the record on the disk
		if shard.BeginsFullSync(effect.Bytes) {
			b.ledger.openGap(effect.Position - 1)
		}
		b.ledger.wrote(effect.Position, shard.Ends(effect.Bytes))
	case effect.Kind == core.Release:
		b.ledger.closeGaps(b.Driver.DataFiles().Asked)
	}
}

// recordStepEnd adds a checkpoint to the ledger at the end of a step.
func (b *boot) recordStepEnd(*facts.Step) {
	if b.Driver.Fsync() == "" || b.Driver.Loads() {
		return
	}
	asked := b.Driver.DataFiles().Asked
	b.ledger.endAt(asked) // a log that is turned off drops the records of that step
	// A replica that moves to another shard does not log the last entries that it has applied.
	stops := b.ledger.checkpoints
	if b.Disk.Abandoned && len(stops) > 0 && stops[len(stops)-1].record < asked {
		b.ledger.entries = append(b.ledger.entries, asked)
	}
	b.ledger.addCheckpoint(asked, b.ledger.Len())
	if b.Driver.Fsync() != settings.FsyncAlways { // replies do not wait for the log
		b.ledger.commitOffset(b.ledger.Len())
	}
}

// recordPersisted records that the replies that wait for the data log may now show its records up
// to position.
func (b *boot) recordPersisted(position uint64) {
	if b.Driver.Fsync() == settings.FsyncAlways && !b.Driver.LogFailed(core.DataLog) {
		b.ledger.commit(position)
	}
}

// recordMidStep adds a checkpoint before a mutation if a record has ended within the step, because
// a restart may recover the data as they are now.
func (b *boot) recordMidStep() {
	// A closed log still numbers records for the replicas, but those never reach the disk.
	if !b.KeepsData() || b.Driver.Loads() || b.Driver.LogFailed(core.DataLog) || !b.DataLog().IsOpen() {
		return
	}
	position, ok := b.DataLog().Whole()
	// a replica logs an entry before it applies it, so that no record is open
	entry := !ok && b.IsReplica() && !b.Replication().Incomplete()
	// The earlier parts of a step may hold only metadata. This is then the first sign of the
	// records that precede them.
	ok = ok || (!entry && b.DataLog().Last() > position)
	stops := b.ledger.checkpoints
	isNew := len(stops) == 0 || stops[len(stops)-1].record < position
	if (ok || entry) && position > b.Driver.DataFiles().Asked && isNew {
		b.ledger.addCheckpoint(position, b.ledger.Len())
		if entry {
			b.ledger.entries = append(b.ledger.entries, position)
		}
	}
}
