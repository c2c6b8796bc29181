package cluster

import (
	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/sim/cluster/internal/model"
)

// ledger records every effect that a node applied to its data, in order, from its boot on. It is what unknown outcomes are
// resolved with, so its completeness matters: a change that bypassed it would make a checker blind. Replaying it must
// therefore give exactly the node's data.
type ledger struct {
	// base is the data that the node has begun with, which its log had. It is not changed.
	base  model.Contents
	bytes []byte
	// latest is where the latest effect begins.
	latest int
	trail
}

func (l *ledger) add(effect *keyspace.Effect) {
	l.latest = len(l.bytes)
	l.bytes = effect.Append(l.bytes)
}

// check replays the ledger and compares.
func (l *ledger) check(data *keyspace.Space) error {
	c, err := l.replay(len(l.bytes))
	if err != nil {
		return err
	}
	return c.Compare(data)
}

// replay returns what the first so many bytes of effects come to.
func (l *ledger) replay(size int) (model.Contents, error) {
	c := l.base.Clone()
	return c, c.Replay(l.bytes[:size])
}
