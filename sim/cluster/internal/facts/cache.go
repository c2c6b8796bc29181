package facts

import (
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/topology"
)

// viewCache has the answers to the queries that the checks make many times after each step. Only a
// step changes them, so they are valid from Node.Returned until Node.BeginStep.
type viewCache struct {
	valid                          bool
	loading, suspended, registered bool
	id                             topology.NodeID
	state                          *topology.State
	space                          *keyspace.Space
	repl                           Replication
	term                           uint64
}

// BeginStep emits StepBegins. The node must take the step next.
func (n *Node) BeginStep(step *Step) {
	n.SteppedAt = n.Run.Now()
	n.StepBegins.Emit(step)
	n.cache.valid = false
}

// Returned emits StepReturns.
func (n *Node) Returned(step *Step) {
	if n.cache.state != n.State() || n.cache.id != n.ID() {
		n.Run.Changes++
	}
	n.cache = viewCache{
		valid: true, loading: n.Loading(), suspended: n.ScriptSuspended(), registered: n.BootRegistered(),
		id: n.ID(), state: n.State(), space: n.Space(), repl: n.Replication(), term: n.PrimaryTerm(),
	}
	n.recordSuspension()
	n.StepReturns.Emit(step)
}

// ID implements View.
func (n *Node) ID() topology.NodeID {
	if n.cache.valid {
		return n.cache.id
	}
	return n.View.ID()
}

// State implements View.
func (n *Node) State() *topology.State {
	if n.cache.valid {
		return n.cache.state
	}
	return n.View.State()
}

// Space implements View.
func (n *Node) Space() *keyspace.Space {
	if n.cache.valid {
		return n.cache.space
	}
	return n.View.Space()
}

// Replication implements View.
func (n *Node) Replication() Replication {
	if n.cache.valid {
		return n.cache.repl
	}
	return n.View.Replication()
}

// Loading implements View.
func (n *Node) Loading() bool {
	if n.cache.valid {
		return n.cache.loading
	}
	return n.View.Loading()
}

// ScriptSuspended implements View.
func (n *Node) ScriptSuspended() bool {
	if n.cache.valid {
		return n.cache.suspended
	}
	return n.View.ScriptSuspended()
}

// BootRegistered implements View.
func (n *Node) BootRegistered() bool {
	if n.cache.valid {
		return n.cache.registered
	}
	return n.View.BootRegistered()
}
