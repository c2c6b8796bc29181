package keyspace

import (
	"fmt"
	"iter"

	"github.com/ember-cluster/ember/core/internal/slotmap"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/wire"
)

// Label says which copy of a slot a Space holds. Labels change only by SetLabels mutations, so they
// are logged, replicated and replayed in order with the keys. Flushing keys does not change them.
// The zero Label is that of a slot's first copy in a cluster.
type Label struct {
	Epoch slots.Epoch
	State LabelState
	// Recoveries is how often `embernode recover` had rebuilt the cluster's configuration when that
	// last listed the copy. It is the configuration's generation minus one.
	Recoveries uint64
}

// LabelState is the state of a copy. The values are part of the binary encoding.
type LabelState uint8

const (
	// Active is a copy that clients may use.
	Active LabelState = iota
	// Staged is a copy that an atomic migration is filling.
	Staged
	// Dropped is a tombstone: the copy's keys were deleted.
	Dropped
)

// String formats the label for traces and error messages.
func (l Label) String() string {
	return fmt.Sprintf("%s at epoch %v after %d recoveries", [...]string{"active", "staged", "dropped"}[l.State], l.Epoch, l.Recoveries)
}

// Labels is an immutable table with the label of every slot. In the zero table all are zero.
type Labels struct {
	// cluster is the cluster whose epochs the labels name. It is zero if all labels are.
	cluster wire.ClusterID
	table   slotmap.Map[Label]
}

// Labels returns the labels of the Space's slots.
func (s *Space) Labels() Labels { return s.labels }

// Cluster returns the cluster to which the labels belong, or zero if all labels are zero.
func (l Labels) Cluster() wire.ClusterID { return l.cluster }

// IsZero reports whether all labels are zero.
func (l Labels) IsZero() bool { return slotmap.IsZero(l.table) }

// Same reports, in constant time, whether no SetLabels mutation lies between the two tables.
func (l Labels) Same(other Labels) bool { return slotmap.Same(l.table, other.table) }

// At returns a slot's label.
func (l Labels) At(slot slots.Slot) Label { return slotmap.At(l.table, slot) }

// In yields the labels of a range of slots, in ascending order.
func (l Labels) In(r slots.Range) iter.Seq2[slots.Range, Label] { return slotmap.In(l.table, r) }

// Restore returns the mutation that replaces all labels of a Space with these.
func (l Labels) Restore() Mutation {
	change := LabelChange{Cluster: l.cluster, Reset: true, patch: slotmap.Diff(l.table, slotmap.Map[Label]{})}
	return change.Mutation()
}

// LabelChange builds a SetLabels mutation.
type LabelChange struct {
	Cluster wire.ClusterID
	// Reset makes all labels zero before the others are set.
	Reset bool
	patch slotmap.Patch[Label]
}

// Set gives some slots a label. They must follow the slots of all earlier calls.
func (c *LabelChange) Set(r slots.Range, label Label) { slotmap.Add(&c.patch, r, label) }

// Empty reports whether the mutation would do nothing.
func (c *LabelChange) Empty() bool { return !c.Reset && len(c.patch) == 0 }

// Mutation returns the mutation. Its Value is the cluster (16 bytes), Reset (1) and a slotmap.Patch
// in which a label is its epoch, its state (1) and Recoveries.
func (c *LabelChange) Mutation() Mutation {
	head := wire.AppendBool(append([]byte(nil), c.Cluster[:]...), c.Reset)
	value := slotmap.AppendPatch(&c.patch, head, func(dst []byte, l Label) []byte {
		return wire.AppendUvarint(append(slotmap.AppendEpoch(dst, l.Epoch), byte(l.State)), l.Recoveries)
	})
	return Mutation{Kind: SetLabels, Value: value}
}

// decodeLabelChange decodes the Value of a SetLabels mutation. The error is a *wire.Error.
func decodeLabelChange(value []byte) (LabelChange, error) {
	r := wire.NewReader(value)
	c := LabelChange{Cluster: r.ClusterID(), Reset: r.Bool()}
	c.patch = slotmap.ReadPatch(&r, func() Label {
		l := Label{Epoch: slotmap.ReadEpoch(&r), State: LabelState(r.Uint8()), Recoveries: r.Uvarint()}
		if l.State > Dropped {
			r.Fail(wire.Malformed)
		}
		return l
	})
	return c, r.Finish()
}

// setLabels applies a SetLabels mutation.
func (s *Space) setLabels(e *Mutation) {
	c, err := decodeLabelChange(e.Value)
	if err != nil {
		panic("keyspace: invalid labels: " + err.Error())
	}
	if c.Reset {
		s.labels = Labels{}
	}
	if s.labels = (Labels{c.Cluster, slotmap.With(s.labels.table, c.patch)}); s.labels.IsZero() {
		s.labels = Labels{}
	}
}

// describeLabels formats a SetLabels mutation.
func (e Mutation) describeLabels() string {
	c, _ := decodeLabelChange(e.Value)
	text := "set labels"
	if c.Reset {
		text = "reset labels"
	}
	for _, change := range c.patch {
		text += fmt.Sprintf(", %v %v", change.Range, change.Value)
	}
	return text
}
