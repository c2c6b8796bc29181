package topology

import (
	"fmt"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/wire"
)

// BeginMigration starts an attempt at an atomic migration of slots. It replaces any earlier
// attempt, which then can no longer be committed. SourceBoot is the boot number of the source's
// primary, which drives the attempt.
type BeginMigration struct {
	Name        MigrationName
	Attempt     uint64
	Source      ShardID
	SourceEpoch uint64
	SourceBoot  uint64
	Target      ShardID
	TargetEpoch uint64
	Slots       slots.Set
}

// CommitMigration makes the target the owner of the slots. The source proposes it once the target
// has all keys and the source has stopped serving them. It is refused if either shard's epoch has
// changed since the attempt began or either primary has restarted. TargetBoot is the boot in which
// the target confirmed that it has the keys.
type CommitMigration struct {
	Name       MigrationName
	Attempt    uint64
	TargetBoot uint64
}

// EndMigration removes a migration's record. For a running migration this is an abort, and the
// source keeps the slots. Only earlier releases propose it with Committed set.
type EndMigration struct {
	Name      MigrationName
	Attempt   uint64
	Committed bool
}

// Kind implements Command.
func (BeginMigration) Kind() CommandKind  { return KindBeginMigration }
func (CommitMigration) Kind() CommandKind { return KindCommitMigration }
func (EndMigration) Kind() CommandKind    { return KindEndMigration }

func (c BeginMigration) apply(s *State) (*State, *Refusal) {
	source, target, refusal := s.expectPair(c.Source, c.SourceEpoch, c.Target, c.TargetEpoch)
	if refusal == nil {
		refusal = s.expectBoot(s.shards[source].Primary, c.SourceBoot)
	}
	if refusal != nil {
		return nil, refusal
	}
	next := Migration{
		Name: c.Name, Attempt: c.Attempt, Source: c.Source, Target: c.Target, SourceEpoch: c.SourceEpoch, TargetEpoch: c.TargetEpoch,
		SourceBoot: c.SourceBoot, Slots: c.Slots,
	}
	known, isKnown := s.MigrationNamed(c.Name)
	switch {
	case isKnown && known == next:
		return s, nil
	case isKnown && (known.Committed || known.Attempt >= c.Attempt), c.Attempt == 0, c.Slots.Empty():
		return nil, &Refusal{Reason: MigrationOver}
	case !isKnown && len(s.migrations) == MaxMigrations:
		return nil, &Refusal{Reason: ClusterFull, Detail: "migrations"}
	}
	for slot, ok := c.Slots.Next(0); ok; slot, ok = c.Slots.Next(slot + 1) {
		_, isOpen := s.OpenSlotOf(slot)
		other := s.MigrationOf(slot)
		switch {
		case int(s.owners[slot]) != source+1:
			return nil, &Refusal{Reason: SlotNotOwned, Slot: slot}
		case source == target:
			return nil, &Refusal{Reason: SlotOwned, Slot: slot}
		case isOpen || (other != nil && other.Name != c.Name):
			return nil, &Refusal{Reason: SlotMigrating, Slot: slot}
		}
	}
	begun := s.withMigration(next)
	// otherwise the attempt resumes the copy
	if known.Target != c.Target || known.Slots != c.Slots {
		begun.place(known.Slots, (*Placement).clearIncoming)
		begun.place(c.Slots, func(p *Placement) {
			p.Incoming = p.newCopy(c.Target, s.Generation)
			p.Staged = true
		})
	}
	return begun, nil
}

func (c CommitMigration) apply(s *State) (*State, *Refusal) {
	m, ok := s.MigrationNamed(c.Name)
	switch {
	case !ok || m.Attempt != c.Attempt:
		return nil, &Refusal{Reason: MigrationOver}
	case m.Committed:
		return s, nil
	}
	source, target, refusal := s.expectPair(m.Source, m.SourceEpoch, m.Target, m.TargetEpoch)
	if refusal == nil {
		refusal = s.expectBoot(s.shards[source].Primary, m.SourceBoot)
	}
	if refusal == nil {
		refusal = s.expectBoot(s.shards[target].Primary, c.TargetBoot)
	}
	if refusal != nil {
		return nil, refusal
	}
	next := s.withOwner(m.Slots, uint16(target+1))
	if s.Labeled() {
		return next, nil
	}
	m.Committed = true
	return next.withMigration(m), nil
}

func (c EndMigration) apply(s *State) (*State, *Refusal) {
	i, ok := s.migrationIndex(c.Name)
	switch {
	case !ok || s.migrations[i].Attempt != c.Attempt:
		return s, nil
	case s.migrations[i].Committed != c.Committed:
		return nil, &Refusal{Reason: MigrationOver}
	}
	next := s.copy()
	next.migrations = append(append([]Migration(nil), s.migrations[:i]...), s.migrations[i+1:]...)
	next.place(s.migrations[i].Slots, (*Placement).clearIncoming)
	return next, nil
}

// migrationCommand decodes the commands for atomic migrations. It returns nil for other kinds.
func (d *decoder) migrationCommand(kind CommandKind) Command {
	switch kind {
	case KindBeginMigration:
		return BeginMigration{
			Name: d.migrationName(), Attempt: d.Uvarint(), Source: d.shardID(), SourceEpoch: d.Uvarint(), Target: d.shardID(), TargetEpoch: d.Uvarint(),
			SourceBoot: d.Uvarint(), Slots: d.slotSet(),
		}
	case KindCommitMigration:
		return CommitMigration{Name: d.migrationName(), Attempt: d.Uvarint(), TargetBoot: d.Uvarint()}
	case KindEndMigration:
		return EndMigration{Name: d.migrationName(), Attempt: d.Uvarint(), Committed: d.Bool()}
	}
	return nil
}

func (c BeginMigration) appendBody(dst []byte) []byte {
	dst = wire.AppendUvarint(append(dst, c.Name[:]...), c.Attempt)
	dst = appendShard(appendShard(dst, c.Source, c.SourceEpoch), c.Target, c.TargetEpoch)
	return appendSlotSet(wire.AppendUvarint(dst, c.SourceBoot), c.Slots)
}

func (c CommitMigration) appendBody(dst []byte) []byte {
	dst = wire.AppendUvarint(append(dst, c.Name[:]...), c.Attempt)
	return wire.AppendUvarint(dst, c.TargetBoot)
}

func (c EndMigration) appendBody(dst []byte) []byte {
	return wire.AppendBool(wire.AppendUvarint(append(dst, c.Name[:]...), c.Attempt), c.Committed)
}

// String returns the command on one line, for traces.
func (c BeginMigration) String() string {
	return fmt.Sprintf("begin attempt %d of migration %s: slots %s from shard %s at epoch %d to shard %s at epoch %d",
		c.Attempt, c.Name.String()[:shortDigits],
		joinRanges(c.Slots.Ranges()), shortShard(c.Source), c.SourceEpoch, shortShard(c.Target), c.TargetEpoch)
}

// String returns the command on one line, for traces.
func (c CommitMigration) String() string {
	return fmt.Sprintf("commit attempt %d of migration %s into boot %d",
		c.Attempt, c.Name.String()[:shortDigits], c.TargetBoot)
}

// String returns the command on one line, for traces.
func (c EndMigration) String() string {
	return fmt.Sprintf("end attempt %d of migration %s, committed %t",
		c.Attempt, c.Name.String()[:shortDigits], c.Committed)
}
