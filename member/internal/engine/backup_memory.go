package engine

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/storage"
)

// A memoryCopy describes the state that a member's service has, for a backup without a data log.
type memoryCopy struct {
	header logHeader
	at     replication.Position
	slots  slots.Set
	// labels names the copies of the slots.
	labels     record
	provenance provenance
}

// describeCopy returns the member's copy of the slots that its shard owns. The machine must exist.
func (p *Process) describeCopy() memoryCopy {
	r, state := p.replicator, p.node.State()
	current := p.mover.imported(state)
	return memoryCopy{
		header: logHeader{cluster: state.Cluster, shard: r.shard.ID}, at: r.machine.Applied(),
		slots: current, labels: newLabelRecord(current, p.mover.labels.copies), provenance: r.provenance,
	}
}

// backUpFromMemory is Backup without a data log. It exports each slot within a read, so the export has
// only committed writes. It omits a slot that moves away meanwhile.
func (m *Member) backUpFromMemory(ctx context.Context, dir string) error {
	var owned slots.Set
	if m.do(func(p *Process) { owned = p.owned() }) != nil {
		return ErrNotRunning
	}
	if owned.Empty() {
		return errNoSlots
	}
	return writeBackup(dir, func(target storage.Directory) error {
		// A slot has its label only once it can be read.
		for slot, ok := owned.Next(0); ok; slot, ok = owned.Next(slot + 1) {
			if err := m.ReadSlot(ctx, int(slot), func() {}); err != nil && !isElsewhere(err) {
				return err
			}
		}
		var held memoryCopy
		if m.do(func(p *Process) { held = p.describeCopy() }) != nil {
			return ErrNotRunning
		}
		return held.write(target, func(slot int) (records []record, err error) {
			readErr := m.ReadSlot(ctx, slot, func() { records, err = exportRecords(ctx, m.process.mover.service.Export, slot) })
			return records, errors.Join(readErr, err)
		})
	})
}

func isElsewhere(err error) bool {
	_, elsewhere := errors.AsType[*NotOwnerError](err)
	return elsewhere
}

// Salvage closes the member, and makes a backup of what its service has.
func (m *Member) Salvage(ctx context.Context, dir string) error {
	// The member does not step aside, which would take it out of the in-sync set.
	if err := m.closeAtOnce(); err != nil {
		return fmt.Errorf("member: cannot salvage the state of a member that has failed: %w", err)
	}
	r := m.process.replicator
	if r == nil || !r.isComplete {
		return errors.New("member: cannot salvage the state, because the member is not in sync in a shard with slots")
	}
	held := m.process.describeCopy()
	held.at = r.machine.End() // the service has the pending entries too
	if r.divergence.differs || r.divergence.isRepairing {
		held.at, held.provenance.writtenAt = replication.Position{}, 0 // so that Restore prefers any other copy
	}
	return writeBackup(dir, func(target storage.Directory) error {
		return held.write(target, func(slot int) ([]record, error) { return exportRecords(ctx, m.process.mover.service.Export, slot) })
	})
}

func writeBackup(dir string, fill func(storage.Directory) error) error {
	if err := fillDirectory(dir, fill); err != nil {
		return fmt.Errorf("member: cannot back up to %s: %w", dir, err)
	}
	return nil
}

// write creates a data log with the records that export returns for each slot.
func (c *memoryCopy) write(target storage.Directory, export func(slot int) ([]record, error)) error {
	return writeSnapshot(target, c.header, func(take func(record) error) (replication.Position, error) {
		if err := take(c.provenance.record()); err != nil {
			return c.at, err
		}
		var served slots.Set
		for slot, ok := c.slots.Next(0); ok; slot, ok = c.slots.Next(slot + 1) {
			records, err := export(int(slot))
			if isElsewhere(err) {
				continue
			}
			for i := 0; i < len(records) && err == nil; i++ {
				err = take(records[i])
			}
			if err != nil {
				return c.at, err
			}
			served.Add(slot)
		}
		if err := take(c.labels); err != nil {
			return c.at, err
		}
		return c.at, take(newWholeRecord(wholeCopies{served: served}))
	})
}

func exportRecords(ctx context.Context, export func(context.Context, int, io.Writer) error, slot int) (records []record, err error) {
	w := &partWriter{slot: slots.Slot(slot), size: chunkSize, emit: func(next ...record) error {
		records = append(records, next...)
		return context.Cause(ctx)
	}}
	if err := export(ctx, slot, w); err != nil {
		return nil, fmt.Errorf("Export of slot %d: %w", slot, err)
	}
	err = w.finish()
	return records, err
}
