package engine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/internal/disk"
	"github.com/ember-cluster/ember/storage"
)

// ErrMissingSlots means that [Restore] has found no state for some slots.
var ErrMissingSlots = errors.New("member: no backup has some of the slots")

// Restore makes a new or empty directory the [Options.Dir] of a member that forms a new cluster, with
// the state of an earlier one. Each of from is the result of [Member.Backup], or the Dir of a stopped member
// with [Options.Durable]. Restore only reads them, and takes each slot from the one that has it in
// the latest state.
//
// Start that member with Durable and without seeds, and then the others with empty directories. It
// holds the whole state in memory until they have formed further shards.
//
// If the error is [ErrMissingSlots], the directory has all other slots, and the missing ones would
// start empty. After any other error it has no state.
func Restore(ctx context.Context, dir string, from ...string) error {
	var sources []*logSource
	for _, path := range from {
		view, err := disk.OpenView(path)
		if err != nil {
			return fmt.Errorf("member: cannot restore: %w", err)
		}
		found, err := sourcesIn(path, view)
		if err != nil {
			return fmt.Errorf("member: cannot restore: %w", err)
		}
		sources = append(sources, found...)
	}
	var missing slots.Set
	if err := fillDirectory(dir, func(target storage.Directory) (err error) {
		missing, err = restore(ctx, target, sources)
		return err
	}); err != nil {
		return fmt.Errorf("member: cannot restore to %s: %w", dir, err)
	}
	if !missing.Empty() {
		return fmt.Errorf("%w: %v", ErrMissingSlots, missing)
	}
	return nil
}

var errNoSnapshot = errors.New("it has no complete backup or data log: leave it out if it is a gateway's or a volatile member's, " +
	"or if you accept the loss of what it had")

// inspect finds out which slots the log has.
func (s *logSource) inspect(ctx context.Context) error {
	if err := s.read(0, 0, s.index.read); err != nil {
		return err
	}
	if s.index.base.first == 0 {
		return errNoSnapshot
	}
	s.labels.copies = copies{}
	return s.replay(ctx, func(next record) error {
		if next.isProvenance() {
			return s.provenance.take(next)
		}
		return s.labels.take(next)
	})
}

// explain adds the source's name to an error. A log that a member is rewriting looks damaged.
func (s *logSource) explain(err error) error {
	if _, isDamaged := errors.AsType[*storage.DamageError](err); isDamaged || errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%s is damaged, or its member is running: %w", s.name, err)
	}
	return fmt.Errorf("%s: %w", s.name, err)
}

var errNoWholeSlot = errors.New("no source has the state of any slot")

// restore writes the latest state of each slot to target, and returns the slots that no source has.
func restore(ctx context.Context, target storage.Directory, sources []*logSource) (missing slots.Set, err error) {
	var first *logSource
	for _, s := range sources {
		if err := s.inspect(ctx); err != nil {
			return missing, s.explain(err)
		}
		if s.labels.wholeCopies == (wholeCopies{}) {
			continue // a spare
		}
		if first = cmp.Or(first, s); s.index.header.cluster != first.index.header.cluster {
			return missing, fmt.Errorf("%s and %s are from different clusters", first.name, s.name)
		}
	}
	if first == nil {
		return missing, errNoWholeSlot
	}
	if err := checkHistories(sources); err != nil {
		return missing, err
	}
	found := chooseSlots(sources)
	var origin provenance
	for _, s := range sources {
		if !s.chosen.Empty() {
			origin.version = max(origin.version, s.provenance.version)
		}
	}
	missing = allSlots.Subtract(found)
	return missing, writeSnapshot(target, dataLogName, logHeader{}, func(take func(record) error) (replication.Position, error) {
		if err := take(origin.record()); err != nil {
			return replication.Position{}, err
		}
		for _, s := range sources {
			if err := s.copyChosen(ctx, take); err != nil {
				return replication.Position{}, s.explain(err)
			}
		}
		return replication.Position{}, take(newWholeRecord(wholeCopies{served: found}))
	})
}

var errForked = errors.New("their histories differ, as after a return to copies of the directories: leave out the one that was abandoned")

// checkHistories returns an error if a shard's longest log is not the one that was written last. The
// positions cannot tell which of the two counts, and the clocks alone must not decide that.
func checkHistories(sources []*logSource) error {
	for _, s := range sources {
		if slices.ContainsFunc(sources, s.precedes) || s.provenance.writtenAt == 0 {
			continue
		}
		for _, other := range sources {
			if other.index.header.shard == s.index.header.shard && other.provenance.writtenAt > s.provenance.writtenAt {
				return fmt.Errorf("%s was written later than %s, but does not continue it, so %w", other.name, s.name, errForked)
			}
		}
	}
	return nil
}

// chooseSlots gives each slot to the source that has its latest copy, and returns the slots that it has
// given to one.
func chooseSlots(sources []*logSource) (found slots.Set) {
	// A move may have failed after its import, unless its source has since begun to drop the slot.
	var stillServed slots.Set
	latest := slices.DeleteFunc(slices.Clone(sources), func(s *logSource) bool { return slices.ContainsFunc(sources, s.precedes) })
	for _, s := range latest {
		stillServed = stillServed.Union(s.labels.served)
	}
	for slot := range slots.Slot(Slots) {
		var best *logSource
		for _, s := range sources {
			hasMoved := s.labels.imported.Contains(slot) && !stillServed.Contains(slot) && slices.Contains(latest, s)
			if (hasMoved || s.labels.served.Contains(slot)) && (best == nil || best.hasOlderCopy(s, slot)) {
				best = s
			}
		}
		if best != nil {
			best.chosen.Add(slot)
			found.Add(slot)
		}
	}
	return found
}

// precedes reports whether another source has a longer log of the same shard.
func (s *logSource) precedes(other *logSource) bool {
	isShorter := cmp.Or(cmp.Compare(s.end.Epoch, other.end.Epoch), cmp.Compare(s.end.Number, other.end.Number)) < 0
	return isShorter && s.index.header.shard == other.index.header.shard
}

func (s *logSource) hasOlderCopy(other *logSource, slot slots.Slot) bool {
	if own, others := s.labels.copies.epochOf(slot), other.labels.copies.epochOf(slot); own != others {
		return own.Before(others)
	}
	return s.precedes(other)
}

func (s *logSource) copyChosen(ctx context.Context, take func(record) error) error {
	if s.chosen.Empty() {
		return nil
	}
	return s.replay(ctx, func(next record) error {
		if next.kind.hasSlot() && s.chosen.Contains(next.slot) {
			return take(next)
		}
		return nil
	})
}

// CheckBackup gives the state in a backup to a service that has none, and compares the results of Apply.
func CheckBackup(ctx context.Context, dir string, service *State) error {
	view, err := disk.OpenView(dir)
	if err != nil {
		return fmt.Errorf("member: cannot check a backup: %w", err)
	}
	sources, err := sourcesIn(dir, view)
	if err != nil {
		return fmt.Errorf("member: cannot check a backup: %w", err)
	}
	missing := allSlots
	for _, source := range sources {
		if err := source.load(ctx, service); err != nil {
			return fmt.Errorf("member: %w", source.explain(err))
		}
		missing = missing.Subtract(source.labels.served)
	}
	if !missing.Empty() {
		return fmt.Errorf("%w: %v", ErrMissingSlots, missing)
	}
	return nil
}

// load gives the source's state to a service.
func (s *logSource) load(ctx context.Context, service *State) error {
	if err := s.inspect(ctx); err != nil {
		return err
	}
	var differs error
	a := &applier{runner: &taskRunner{local: &local{}, service: *service}, parts: map[slots.Slot][][]byte{}}
	a.onDiverged = func(slot slots.Slot) {
		differs = fmt.Errorf("in slot %d, Apply gives another result than it did when the entry was written", slot)
	}
	return s.replay(ctx, func(next record) error {
		if next.kind.hasSlot() {
			a.add(next)
		}
		err := a.workOff(ctx)
		return cmp.Or(err, differs)
	})
}
