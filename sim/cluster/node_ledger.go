package cluster

import (
	"time"

	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/model"
)

// ledger is a boot's ledger, and the records of its data log that hold the mutations.
type ledger struct {
	facts.Ledger
	logTrail
	// commands has the mutations that commands have made, in order.
	commands []commandPart
}

// commandPart is the offset of a mutation, and the instant of its command.
type commandPart struct {
	at     time.Duration
	offset int
}

// replay returns the data after the first size bytes of mutations.
func (l *ledger) replay(size int) (model.Contents, error) {
	c := l.Base.Clone()
	return c, c.Replay(l.Bytes[:size])
}
