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

// write creates a data log with the records that export returns for each slot.
func (c *memoryCopy) write(target storage.Directory, export func(slot int) ([]record, error)) error {
	return writeSnapshot(target, dataLogName, c.header, func(take func(record) error) (replication.Position, error) {
		if err := take(c.provenance.record()); err != nil {
			return c.at, err
		}
		for slot, ok := c.slots.Next(0); ok; slot, ok = c.slots.Next(slot + 1) {
			records, err := export(int(slot))
			for i := 0; i < len(records) && err == nil; i++ {
				err = take(records[i])
			}
			if err != nil {
				return c.at, err
			}
		}
		if err := take(c.labels); err != nil {
			return c.at, err
		}
		return c.at, take(newWholeRecord(wholeCopies{served: c.slots}))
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
