package cluster

import (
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
}

func (l *ledger) add(mutation *keyspace.Mutation) {
	l.latest = len(l.bytes)
	l.bytes = mutation.Append(l.bytes)
}

// check replays the ledger and compares the result with data.
func (l *ledger) check(data *keyspace.Space) error {
	c, err := l.replay(len(l.bytes))
	if err != nil {
		return err
	}
	return c.Compare(data)
}

// replay returns the data after the first size bytes of mutations.
func (l *ledger) replay(size int) (model.Contents, error) {
	c := l.base.Clone()
	return c, c.Replay(l.bytes[:size])
}
