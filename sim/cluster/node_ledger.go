package cluster

import (
	"iter"

	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/sim/cluster/internal/model"
)

// ledger records, in order, every mutation that a node applied during one boot. Unknown outcomes
// are resolved from it, so a change that bypassed it would blind the checker. Replaying it must
// therefore give exactly the node's data.
type ledger struct {
	// base is the data that the node loaded at startup. It is never modified.
	base  model.Contents
	bytes []byte
	// latest is the offset of the last mutation in bytes.
	latest int
	logTrail
	// replayed is the data at the offset replayedTo, or nil.
	replayed   model.Contents
	replayedTo int
}

// at returns the data after the first size bytes of mutations. The result is valid until the next
// call, which is cheap unless its size is smaller.
func (l *ledger) at(size int) model.Contents {
	if l.replayed == nil || size < l.replayedTo {
		l.replayed, l.replayedTo = l.base.Clone(), 0
	}
	for mutation := range l.mutations(l.replayedTo, size) {
		l.replayed.Apply(mutation)
	}
	l.replayedTo = size
	return l.replayed
}

// mutations iterates over the mutations between two offsets. Each is borrowed for its iteration.
func (l *ledger) mutations(from, to int) iter.Seq[*keyspace.Mutation] {
	return func(yield func(*keyspace.Mutation) bool) {
		for rest := l.bytes[from:to]; len(rest) > 0; {
			mutation, size, err := keyspace.DecodeMutation(rest)
			if err != nil {
				panic("cluster: decoding the ledger: " + err.Error())
			}
			if rest = rest[size:]; !yield(&mutation) {
				return
			}
		}
	}
}

func (l *ledger) add(mutation *keyspace.Mutation) {
	l.latest = len(l.bytes)
	l.bytes = model.Named(mutation).Append(l.bytes)
}

// check replays the ledger and compares the result with data.
func (l *ledger) check(data *keyspace.Space) error {
	return l.at(len(l.bytes)).Compare(data)
}

// replay returns the data after the first size bytes of mutations.
func (l *ledger) replay(size int) (model.Contents, error) {
	c := l.base.Clone()
	return c, c.Replay(l.bytes[:size])
}
