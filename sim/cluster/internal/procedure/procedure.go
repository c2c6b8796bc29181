package procedure

import (
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/sim/cluster/internal/env"
)

// Nodes is what a procedure needs of the nodes besides their facts; see node.Group.
type Nodes interface {
	Options(index int) core.Options
	TornBoot(index int) uint64
	Retire(index int)
	Recover(index int, voters bool)
	RecoverableVersion(index int) (uint64, error)
}

// Settings are the parts of cluster.Config that procedures need, and the facts lack.
type Settings struct {
	Seed            uint64
	Progress        func(virtual time.Duration)
	AppendFsync     string
	ShutdownTimeout int64
	Placement       core.Policy
	// Clients are the names of the clients' hosts.
	Clients []string
}

// procedure is what all procedures have in common.
type procedure struct {
	*env.Env
	nodes    Nodes
	settings Settings
	caller   *caller
}
