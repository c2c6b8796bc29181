package engine

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"regexp"
	"slices"

	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/storage"
)

// A backup is a directory with several parts, usually one for each shard. Each is a data log with a single
// snapshot, and each slot is in exactly one. A part names its slots only at its end, so Restore finds out
// which are missing after an interruption. A backup of release 0.8.0 and the result of Salvage are one data log.

// backupName and a number from 1 begin the names of a part's files.
const backupName = "member-backup"

var backupFile = regexp.MustCompile(`^(` + backupName + `\d+)(-\d{6,}\.wal|\.end)$`)

// backupParts returns the names of the parts in a directory.
func backupParts(dir storage.Directory) (parts []string, err error) {
	names, err := dir.List()
	for _, name := range names {
		if match := backupFile.FindStringSubmatch(name); match != nil && !slices.Contains(parts, match[1]) {
			parts = append(parts, match[1])
		}
	}
	return parts, err
}

// Backup copies the state of all shards into a new or empty directory, for [Restore]. The copy has every
// write that was acknowledged before the call. It waits for moves and failovers, and leaves no backup after
// an error.
func (m *Member) Backup(ctx context.Context, dir string) error {
	return writeBackup(dir, func(target storage.Directory) error {
		return backUp(target, func(wanted slots.Set, shard topology.ShardID) (*batch, error) {
			next, err := m.fetch(ctx, wanted, shard)
			if err != nil {
				return nil, err
			}
			return next, next.checkExports(m.checkExport)
		})
	})
}

// checkExports passes each export in the batch to check, unless that is nil.
func (b *batch) checkExports(check func(io.Reader) error) error {
	if check == nil {
		return nil
	}
	var parts []io.Reader
	in := intake{take: func(next record) error {
		switch next.kind {
		case partRecord:
			parts = append(parts, bytes.NewReader(next.data))
		case importRecord:
			if err := check(io.MultiReader(parts...)); err != nil {
				return fmt.Errorf("Import of slot %d cannot read what Export has written: %w", next.slot, err)
			}
			parts = nil
		default:
		}
		return nil
	}}
	return in.takePage(b.records)
}

func writeBackup(dir string, fill func(storage.Directory) error) error {
	if err := fillDirectory(dir, fill); err != nil {
		return fmt.Errorf("member: cannot back up to %s: %w", dir, err)
	}
	return nil
}

// fetch waits for the outcome of a fetch.
func (m *Member) fetch(ctx context.Context, wanted slots.Set, shard topology.ShardID) (*batch, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	ended := make(chan struct{})
	f := &fetch{wanted: wanted, shard: shard, done: func() { close(ended) }}
	if m.do(func(p *Process) { p.beginFetch(f) }) != nil {
		return nil, ErrNotRunning
	}
	select {
	case <-ended:
		return f.result, f.err
	case <-ctx.Done():
		_ = m.do(func(p *Process) { p.backups.remove(f) }) // it may have stopped
		return nil, fmt.Errorf("it waits for the primary of some of the slots %v: %w", wanted, ctx.Err())
	case <-m.runner.Done():
		return nil, ErrNotRunning
	}
}

// backUp writes batches until it has all slots. fetch returns the next, from the given shard if that owns one
// of the wanted slots.
func backUp(target storage.Directory, fetch func(wanted slots.Set, shard topology.ShardID) (*batch, error)) error {
	wanted := allSlots
	next, err := fetch(wanted, topology.ShardID{})
	for part := 1; next != nil && err == nil; part++ {
		// The part has at least the shard's writes up to its first batch, so Restore compares it as of then.
		header, at, writtenAt := next.header, next.at, next.provenance.writtenAt
		name := fmt.Sprint(backupName, part)
		err = writeSnapshot(target, name, header, func(take func(record) error) (_ replication.Position, err error) {
			var served slots.Set
			for next != nil && next.header == header {
				origin := provenance{version: next.provenance.version, writtenAt: writtenAt}
				in := intake{take: take}
				if err := take(origin.record()); err != nil {
					return at, err
				}
				if err := in.takePage(next.records); err != nil {
					return at, err
				}
				served = served.Union(next.slots)
				wanted = wanted.Subtract(next.slots)
				if wanted.Empty() {
					next = nil
				} else if next, err = fetch(wanted, header.shard); err != nil {
					return at, err
				}
			}
			return at, take(newWholeRecord(wholeCopies{served: served}))
		})
	}
	return err
}
