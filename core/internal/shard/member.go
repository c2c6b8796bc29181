package shard

import (
	"time"

	"github.com/ember-cluster/ember/core/membership"
	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/replication/shardhost"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/core/topology"
)

// member is the node as a member of its shard. Store changes it, and its components read it.
type member struct {
	// Status is read-only for the host.
	Status Status
	// machine is nil if the shard has had no other member since this boot.
	machine *replication.Machine
	// Duties does for the machine what does not depend on the store.
	Duties shardhost.Host
	// held is set while a primary's suspended script holds the log's open record; see Store.Hold.
	held bool

	timing   *replication.Options
	at       *step.Current
	settings *settings.Settings
	cluster  *membership.Node
}

// ownShard returns the node's shard in the applied configuration, or zero.
func (m *member) ownShard() topology.Shard {
	own, _ := m.cluster.State().ShardOf(m.cluster.ID())
	return own
}

// Replication returns the replication machine, or nil if the shard has never had another member.
// The caller must not modify it.
func (m *member) Replication() *replication.Machine { return m.machine }

// DecisionTimeout returns how long clients wait for a decision of the cluster. It is the node
// timeout, but long enough for a failover.
func (m *member) DecisionTimeout() time.Duration {
	return max(time.Duration(m.settings.NodeTimeout)*time.Millisecond, 2*m.timing.Grace)
}

// HasQuorum reports whether a majority of the voters can vote, as far as this node knows.
func (m *member) HasQuorum() bool { return m.Duties.HasQuorum() }
