package engine

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"time"

	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/storage"
)

// A backup is a data log with a single snapshot, and so is the result of a restore. Both are made from
// the records of other logs, without the service.

var errNoSlots = errors.New("member: Backup needs a primary with slots, and this member is a replica or a spare")

// Backup copies the state of the member's shard into a new or empty directory, for [Restore]. The
// copy has every write that the shard has acknowledged before the call. Backup needs
// a member that serves slots: call it at each for which [View.SlotsOf] is not empty.
//
// Backup waits for a failover. It then reads the member's data log, so requests do not wait for it. After
// an error it leaves no backup.
func (m *Member) Backup(ctx context.Context, dir string) error {
	if !m.process.isDurable { // that never changes
		return m.backUpFromMemory(ctx, dir)
	}
	source, err := m.awaitBackup(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = m.do(func(p *Process) { p.step(func() { p.replicator.log.endBackup() }) }) }()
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
	return r.log.beginBackup(), nil
}

func (l *dataLog) endBackup() { l.backups-- }

// beginBackup returns the synced records, and keeps them until endBackup.
func (l *dataLog) beginBackup() *logSource {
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
	}}
}

func (s *logSource) backUp(ctx context.Context, target storage.Directory) error {
	header := logHeader{cluster: s.index.header.cluster, shard: s.index.header.shard}
	return writeSnapshot(target, header, func(take func(record) error) (replication.Position, error) {
		err := s.replay(ctx, take)
		return s.end, err
	})
}
