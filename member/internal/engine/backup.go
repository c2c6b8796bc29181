package engine

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/internal/disk"
	"github.com/ember-cluster/ember/storage"
)

// A backup is a data log with a single snapshot, and so is the result of a restore. Both are made from
// the records of other logs, without the service.

// ErrMissingSlots means that [Restore] has found no state for some slots.
var ErrMissingSlots = errors.New("member: no backup has some of the slots")

var errNoSlots = errors.New("member: Backup needs a primary with slots, and this member is a replica or a spare")

// Backup copies the state of the member's shard into a new or empty directory, for [Restore]. The
// copy has every write that the shard has acknowledged before the call. Backup needs
// a member that serves slots: call it at each for which [View.SlotsOf] is not empty.
//
// Backup waits for a failover. It then reads the member's data log, so requests do not wait for it. After
// an error it leaves no backup.
func (m *Member) Backup(ctx context.Context, dir string) error {
	if !m.process.isDurable() { // that never changes
		return m.backUpFromMemory(ctx, dir)
	}
	source, err := m.awaitBackup(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = m.do(func(p *Process) { p.step(func() { p.replicator.log.backups-- }) }) }()
	err = fillDirectory(dir, func(target storage.Directory) error { return source.backUp(ctx, target) })
	if errors.Is(err, fs.ErrClosed) {
		return ErrNotRunning
	} else if err != nil {
		return fmt.Errorf("member: cannot back up to %s: %w", dir, err)
	}
	return nil
}

// awaitBackup waits until the member serves, because it may lack acknowledged writes before.
func (m *Member) awaitBackup(ctx context.Context) (source *logSource, err error) {
	for {
		if m.do(func(p *Process) { source, err = p.beginBackup() }) != nil {
			return nil, ErrNotRunning
		}
		if !errors.Is(err, errNotServing) {
			return source, err
		}
		select {
		case <-time.After(moveInterval):
		case <-ctx.Done():
			return nil, fmt.Errorf("member: cannot back up, because %w: %w", err, ctx.Err())
		}
	}
}

func (p *Process) beginBackup() (*logSource, error) {
	r := p.replicator
	switch {
	case p.owned().Empty():
		return nil, errNoSlots
	case !r.isLeased() || r.log.awaitsFullSync():
		return nil, errNotServing
	}
	l := r.log
	l.backups++
	index := logIndex{header: l.index.header, base: l.synced.base, last: l.synced.last}
	return &logSource{index: index, read: func(first, last uint64, visit logVisitor) error {
		for number := first; number <= last; {
			records, err := l.file.Read(number, l.sizes.page)
			for i := 0; i < len(records) && err == nil; i++ {
				err = visit(number, records[i])
				number++
			}
			if err != nil {
				return err
			}
		}
		return nil
	}}, nil
}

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
		hasLog, _ := hasDataLog(view)                                     // inspect reports an error
		if last, _ := readLastCluster(view); hasLog || last.id.IsZero() { // otherwise it is a gateway's
			sources = append(sources, newLogSource(path, view))
		}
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

// fillDirectory lets fill write to a directory that has no files, and removes its log if that fails.
func fillDirectory(path string, fill func(storage.Directory) error) error {
	dir, err := disk.Open(path)
	if err != nil {
		return err
	}
	defer dir.Close()
	names, err := dir.List()
	if err != nil || len(names) > 0 {
		return cmp.Or(err, errors.New("the directory is not empty"))
	}
	if err = fill(dir); err != nil {
		names, _ = dir.List() // what remains has no end, so it is no backup
		for _, name := range names {
			// Another program may have added a file meanwhile. The log's files end in ".new" at first.
			if isDataLogFile(strings.TrimSuffix(name, ".new")) {
				_ = dir.Remove(name)
			}
		}
	}
	return err
}

// A logSource is a data log that is being copied.
type logSource struct {
	name string
	// read visits at least the records from first to last.
	read  func(first, last uint64, visit logVisitor) error
	index logIndex
	// labels and end describe its state, and chosen are the slots that a restore takes from it.
	labels labels
	end    replication.Position
	chosen slots.Set
}

func newLogSource(name string, dir storage.Directory) *logSource {
	return &logSource{name: name, read: func(_, _ uint64, visit logVisitor) error {
		_, err := storage.ReadLog(dir, storage.LogOptions{Name: dataLogName, Recover: visit})
		return err
	}}
}

// replay passes the log's state to take. It includes the entries that are not known to be committed,
// because the last acknowledged writes are among them.
func (s *logSource) replay(ctx context.Context, take func(record) error) error {
	replay, next := newReplay(s.index.base, take), s.index.base.first
	read := replay.reader(ctx)
	err := s.read(next, s.index.last, func(number uint64, encoded []byte) error {
		if number != next || number > s.index.last {
			return nil
		}
		next++
		return read(number, encoded)
	})
	if err != nil || next <= s.index.last {
		return cmp.Or(err, errors.New("its data log has changed meanwhile: stop its member first"))
	}
	err = replay.applyUpTo(math.MaxUint64)
	s.end = replay.applied
	return err
}

func (s *logSource) backUp(ctx context.Context, target storage.Directory) error {
	header := logHeader{cluster: s.index.header.cluster, shard: s.index.header.shard}
	return writeSnapshot(target, header, func(take func(record) error) (replication.Position, error) {
		err := s.replay(ctx, take)
		return s.end, err
	})
}

var errNoSnapshot = errors.New("it has no complete backup, and is not the directory of a durable member")

// inspect finds out which slots the log has.
func (s *logSource) inspect(ctx context.Context) error {
	if err := s.read(0, 0, s.index.read); err != nil {
		return err
	}
	if s.index.base.first == 0 {
		return errNoSnapshot
	}
	s.labels.copies = copies{}
	return s.replay(ctx, s.labels.take)
}

// explain adds the source's name to an error. A log that a member is rewriting looks damaged.
func (s *logSource) explain(err error) error {
	if _, isDamaged := errors.AsType[*storage.DamageError](err); isDamaged || errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%s is damaged, or its member is running: %w", s.name, err)
	}
	return fmt.Errorf("%s: %w", s.name, err)
}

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
		return missing, errors.New("no source has the state of any slot")
	}
	found := chooseSlots(sources)
	return allSlots.Subtract(found), writeSnapshot(target, logHeader{}, func(take func(record) error) (replication.Position, error) {
		for _, s := range sources {
			if err := s.copyChosen(ctx, take); err != nil {
				return replication.Position{}, s.explain(err)
			}
		}
		return replication.Position{}, take(newWholeRecord(wholeCopies{served: found}))
	})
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

// writeSnapshot creates a data log with the records that produce passes to take, and the position
// that it returns.
func writeSnapshot(dir storage.Directory, header logHeader, produce func(take func(record) error) (replication.Position, error)) error {
	var salt [8]byte
	_, _ = rand.Read(salt[:]) // never fails
	sizes := defaultLogSizes
	options := sizes.options(binary.LittleEndian.Uint64(salt[:]))
	options.Reserve = 0
	log, err := storage.OpenLog(dir, options)
	if err != nil {
		return err
	}
	defer log.Close()
	write := func(r logRecord) error {
		_, err := log.Append(r.encode())
		if err == nil {
			_, err = log.Sync() // which also begins the next segment
		}
		return err
	}
	if err := write(logRecord{kind: fullSyncKind, header: header}); err != nil {
		return err
	}
	var page []byte
	at, err := produce(func(next record) error {
		if page = next.append(page); len(page) < sizes.page {
			return nil
		}
		full := page
		page = page[:0]
		return write(logRecord{kind: pageKind, data: full})
	})
	if err == nil {
		err = write(logRecord{kind: pageKind, data: appendArrived(page, allSlots)})
	}
	if err == nil {
		err = write(logRecord{kind: endKind, at: at})
	}
	return err
}
