package topology

import (
	"bytes"
	"encoding/hex"
	"slices"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/wire"
)

// MigrationName identifies a migration across all its attempts. It has 160 bits and is shown as 40
// hex digits.
type MigrationName [20]byte

// String returns the 40 hex digits.
func (n MigrationName) String() string { return hex.EncodeToString(n[:]) }

// Migration is an atomic migration, which moves slots with all their keys at once (CLUSTER
// MIGRATESLOTS):
//
//	BeginMigration ─► running ── CommitMigration ─► removed: the target owns the slots
//	                   │  ▲
//	                   │  └─ BeginMigration of the next attempt
//	                   └─ EndMigration ─► removed: the source keeps the slots
//
// A migration also ends if one of its slots changes owner in another way.
type Migration struct {
	Name MigrationName
	// Attempt numbers the attempts, starting at 1. Messages and commands of an earlier attempt are
	// ignored.
	Attempt uint64
	// Source owned the slots when the attempt began, and Target is their new owner. Invariant: they
	// differ, except that Source is set to Target if the source leaves the cluster after the
	// commit.
	Source, Target ShardID
	// SourceEpoch and TargetEpoch are the shards' epochs when the attempt began. The attempt can be
	// committed only under these.
	SourceEpoch, TargetEpoch uint64
	// SourceBoot is the boot number of the source's primary, which drives the attempt. After a
	// restart it no longer knows what the target has.
	SourceBoot uint64
	// Slots are in no other migration. Invariant: not empty; Source owns them until Committed is
	// set, and afterwards Target or no shard does.
	Slots slots.Set
	// Committed is set only at format level 2, which keeps the record after the commit,
	// because nothing else shows there that the target's keys are authoritative.
	Committed bool
}

// MaxMigrations is the maximum number of concurrent atomic migrations.
const MaxMigrations = 256

const (
	minMigrationBytes = 20 + 1 + 1 + 1 + 1 + 1 + 1 + 1 + 3
	// maxMigrationsBytes is the maximum size of the section. Migrations have disjoint slots, so
	// together they have at most one range per slot.
	maxMigrationsBytes = 3 + MaxMigrations*(20+10+2+2+10+10+10+1+3) + slots.Count*(2+2)
)

// Migrations returns the current atomic migrations, sorted by name.
func (s *State) Migrations() []Migration { return s.migrations }

// MigrationNamed returns the migration with the given name, or false if there is none.
func (s *State) MigrationNamed(name MigrationName) (Migration, bool) {
	i, ok := s.migrationIndex(name)
	if !ok {
		return Migration{}, false
	}
	return s.migrations[i], true
}

// MigrationOf returns the migration that contains a slot, or nil.
func (s *State) MigrationOf(slot slots.Slot) *Migration {
	for i := range s.migrations {
		if s.migrations[i].Slots.Contains(slot) {
			return &s.migrations[i]
		}
	}
	return nil
}

func (s *State) migrationIndex(name MigrationName) (int, bool) {
	return slices.BinarySearchFunc(s.migrations, name, func(m Migration, name MigrationName) int {
		return bytes.Compare(m.Name[:], name[:])
	})
}

// migrationsAfter returns the migrations that remain once the slots in set have a new owner,
// encoded as in State.owners. All nodes treat a committed migration alike even during a rolling
// upgrade: no migration starts until every member has announced support for migrations, and every
// release that supports them has this rule.
func (s *State) migrationsAfter(set slots.Set, owner uint16) []Migration {
	touched := func(m Migration) bool { return !m.Slots.Intersect(set).Empty() }
	if !slices.ContainsFunc(s.migrations, touched) {
		return s.migrations
	}
	var kept []Migration
	for _, m := range s.migrations {
		switch {
		case !touched(m):
		case !m.Committed:
			continue
		case owner > 0 && s.shards[owner-1].ID != m.Target:
			m.Slots = m.Slots.Subtract(set)
			if m.Slots.Empty() {
				continue
			}
		}
		kept = append(kept, m)
	}
	return kept
}

// withMigration returns a state with m added, replacing any migration of the same name.
func (s *State) withMigration(m Migration) *State {
	next := s.copy()
	next.migrations = slices.Clone(s.migrations)
	if i, ok := s.migrationIndex(m.Name); ok {
		next.migrations[i] = m
	} else {
		next.migrations = slices.Insert(next.migrations, i, m)
	}
	return next
}

// pruneMigrations drops the migrations whose shards no longer exist. A committed one needs only its
// target.
func (s *State) pruneMigrations() {
	kept := make([]Migration, 0, len(s.migrations))
	for _, m := range s.migrations {
		_, source := s.shardIndex(m.Source)
		_, target := s.shardIndex(m.Target)
		if !source && m.Committed {
			m.Source = m.Target
			source = true
		}
		if source && target {
			kept = append(kept, m)
		}
	}
	s.migrations = kept
}

func (s *State) checkMigrations() error {
	if len(s.migrations) > MaxMigrations ||
		!sortedUnique(s.migrations, func(a, b Migration) int { return bytes.Compare(a.Name[:], b.Name[:]) }) {
		return broken("migrations are not sorted, not unique or too many")
	}
	var moving slots.Set
	for i := range s.migrations {
		m := &s.migrations[i]
		source, isSource := s.shardIndex(m.Source)
		target, isTarget := s.shardIndex(m.Target)
		owner := source
		if m.Committed {
			owner = target
		}
		validEnds := isSource && isTarget && (source != target || m.Committed)
		if !validEnds || m.Attempt == 0 || m.Slots.Empty() || !m.Slots.Intersect(moving).Empty() {
			return broken("migration %v has invalid fields", m.Name)
		}
		moving = moving.Union(m.Slots)
		for slot, ok := m.Slots.Next(0); ok; slot, ok = m.Slots.Next(slot + 1) {
			if at := int(s.owners[slot]); at != owner+1 && !(m.Committed && at == 0) {
				return broken("migration %v moves slot %d, which another shard owns", m.Name, slot)
			}
			if _, isOpen := s.OpenSlotOf(slot); isOpen {
				return broken("slot %d is both open and in migration %v", slot, m.Name)
			}
		}
	}
	return nil
}

// appendMigrations appends the migrations section: a count, then for each its name (20), attempt,
// source and target (shard positions), their epochs, the source's boot, committed (1) and slots (as
// in a command).
func (s *State) appendMigrations(dst []byte) []byte {
	dst = wire.AppendUvarint(dst, uint64(len(s.migrations)))
	for i := range s.migrations {
		m := &s.migrations[i]
		dst = wire.AppendUvarint(append(dst, m.Name[:]...), m.Attempt)
		dst = wire.AppendUvarint(dst, uint64(s.shardPosition(m.Source)))
		dst = wire.AppendUvarint(dst, uint64(s.shardPosition(m.Target)))
		dst = wire.AppendUvarint(wire.AppendUvarint(dst, m.SourceEpoch), m.TargetEpoch)
		dst = appendSlotSet(wire.AppendBool(wire.AppendUvarint(dst, m.SourceBoot), m.Committed), m.Slots)
	}
	return dst
}

func (d *decoder) migrations(s *State) {
	for range d.Count(MaxMigrations, minMigrationBytes) {
		m := Migration{Name: d.migrationName(), Attempt: d.Uvarint()}
		source, target := d.below(len(s.shards)), d.below(len(s.shards))
		m.SourceEpoch = d.Uvarint()
		m.TargetEpoch = d.Uvarint()
		m.SourceBoot = d.Uvarint()
		m.Committed = d.Bool()
		m.Slots = d.slotSet()
		if d.Err() != nil {
			return
		}
		m.Source = s.shards[source].ID
		m.Target = s.shards[target].ID
		s.migrations = append(s.migrations, m)
	}
}

func (d *decoder) migrationName() (name MigrationName) {
	copy(name[:], d.Bytes(len(name)))
	return name
}

// Migrating reports whether any slot is open or in an atomic migration that is not committed.
func (s *State) Migrating() bool {
	return len(s.openSlots) > 0 || slices.ContainsFunc(s.migrations, func(m Migration) bool { return !m.Committed })
}
