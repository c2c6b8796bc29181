package facts

import (
	"iter"

	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/sim/cluster/internal/model"
)

// Ledger records, in order, every mutation that a node applied during one boot. Unknown outcomes
// are resolved from it, so a change that bypassed it would blind the checker. Replaying it must
// therefore give exactly the node's data. An offset in it stands for the data at that point.
type Ledger struct {
	// Base is the data that the node loaded at startup. It is never modified.
	Base model.Contents
	// Bytes has the mutations of keys.
	Bytes []byte
	// keyless is the result of all other mutations, and metadata its summary, which is never
	// modified. Both are nil while the node is loading.
	keyless  *keyspace.Space
	metadata *Metadata
	// replayed is the data at the offset replayedTo, or nil.
	replayed   model.Contents
	replayedTo int
}

// Len returns the offset after the last mutation.
func (l *Ledger) Len() int { return len(l.Bytes) }

// Add appends a mutation of keys.
func (l *Ledger) Add(mutation *keyspace.Mutation) { l.Bytes = model.Named(mutation).Append(l.Bytes) }

// At returns the data at an offset. The result is valid until the next call, which is cheap unless
// its offset is smaller.
func (l *Ledger) At(offset int) model.Contents {
	if l.replayed == nil || offset < l.replayedTo {
		l.replayed = l.Base.Clone()
		l.replayedTo = 0
	}
	for _, mutation := range l.Mutations(l.replayedTo, offset) {
		l.replayed.Apply(mutation)
	}
	l.replayedTo = offset
	return l.replayed
}

// Mutations iterates over the mutations between two offsets, with the offset of each. A mutation is
// borrowed for its iteration.
func (l *Ledger) Mutations(from, to int) iter.Seq2[int, *keyspace.Mutation] {
	return func(yield func(int, *keyspace.Mutation) bool) {
		for offset := from; offset < to; {
			mutation, size, err := keyspace.DecodeMutation(l.Bytes[offset:to])
			if err != nil {
				panic("facts: decoding the ledger: " + err.Error())
			}
			if !yield(offset, &mutation) {
				return
			}
			offset += size
		}
	}
}

// Mutation returns the mutation at an offset, or nil at the end.
func (l *Ledger) Mutation(offset int) *keyspace.Mutation {
	for _, mutation := range l.Mutations(offset, l.Len()) {
		return mutation
	}
	return nil
}

// Compare returns an error unless replaying the ledger gives the keys of data.
func (l *Ledger) Compare(data *keyspace.Space) error { return l.At(l.Len()).Compare(data) }
