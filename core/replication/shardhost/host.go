package shardhost

import (
	"time"

	"github.com/ember-cluster/ember/core/membership"
	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/replication/internal/hearing"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/wire"
)

// The first byte of a Host's messages. The store uses the lower values for its own.
const (
	busyMessage byte = iota + 3
	callMessage
	answerMessage
	probeMessage
	echoMessage
)

// Node has the parts of its node that a Host uses.
type Node struct {
	At       *step.Current
	Cluster  *membership.Node
	Settings *membership.Settings
	Timing   *replication.Options
	Counters *membership.Counters
	// ProbeKind is the kind of the probes and their echoes. All other messages have
	// wire.KindReplication.
	ProbeKind wire.Kind
}

// A Host is one node's part in the duties of this package. A node without a replication machine
// needs one too, because it may be a voter.
type Host struct {
	node Node
	// machine is nil until Attach.
	machine *replication.Machine
	peers   []peer
	// followed is the primary to which this node has last sent. It is zero once the node has sent as a primary.
	followed wire.NodeID
	busy     busyCache
	witness  hearing.Witness
	// frame is reused for the payload of each message.
	frame []byte
	// wallAhead is the wall clock minus the monotonic clock at the last WatchClock.
	wallAhead time.Duration
}

// Init prepares a Host in place. It must not be copied afterwards.
func (h *Host) Init(node Node) {
	lease := node.Timing.Lease
	*h = Host{node: node, witness: hearing.Witness{Prober: h, Beat: lease / beatsPerLease, Lease: lease}}
}

// Attach sets the node's replication machine, whose Start must have the Host's Call and Echoes.
func (h *Host) Attach(machine *replication.Machine) { h.machine = machine }

// Echoes implements replication.Start.Echoes.
func (h *Host) Echoes(member wire.NodeID) bool {
	return h.witness.Echoes(h.node.At.Now, h.node.Cluster.ID(), member)
}

// Advance sends the probes that are due.
func (h *Host) Advance() { h.witness.Advance(h.node.At.Now) }

// NextDeadline returns when Advance must run next, or step.Never.
func (h *Host) NextDeadline() time.Duration { return h.witness.NextDeadline() }
