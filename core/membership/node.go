package membership

import (
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/consensus"
	"github.com/ember-cluster/ember/core/gossip"
	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/points"
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/settings"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// Host is the rest of the server, as seen by a Node. No command on keys calls its methods.
type Host interface {
	// Installed is called after a new configuration is applied. before is the previous one.
	Installed(before *topology.State)
	// ServingChanged is called when the cluster may have gone up or down, because a member's
	// health, Fenced or BootRegistered has changed.
	ServingChanged()
	// Release sends the held replies that may now leave.
	Release()
	// Receive handles a member's message of a kind that this package does not handle, and reports
	// whether it knows the kind. The error is a *wire.Error.
	Receive(message *wire.Envelope, reliable bool) (known bool, err error)
	// Heard reports the configuration stamp on a member's message.
	Heard(peer wire.NodeID, stamp topology.Stamp)
	// Held returns the slots in which the node has keys. The set may be incomplete until loaded is
	// true.
	Held() (held slots.Set, loaded bool)
	// EndWay ends a slot's migration at another node's request.
	EndWay(request SlotRequest, done Outcome)
	// Objection returns the reason why this node objects to a change that a peer wants to propose,
	// or nil.
	Objection(change topology.Command) error
}

// Options configures a Node. See the fields of the same names in core.Options.
type Options struct {
	Announce         Announce
	Gossip           gossip.Config
	MaxDatagram      int
	Consensus        consensus.Config
	VoterReplacement time.Duration
	SeedPeers        []netip.AddrPort
	Random           *random.Stream
	Marks            *marks.Set
	Points           points.Buggify
	News             bool
	// Streams is the most bus streams that may be open.
	Streams int
	// StreamIdle is how long a stream may be idle before it is closed.
	StreamIdle time.Duration
	// Observer is notified of each committed change. Optional.
	Observer Observer
	// ClusterInit makes the node take all slots if its cluster has none. Optional.
	ClusterInit *ClusterInit
	// Consult asks the members whether they object to a change, and calls done with the first
	// objection or nil. ClusterInit requires it.
	Consult func(change topology.Command, done func(error))
}

// Observer is notified of each committed configuration change; see core.Observer.
type Observer interface {
	Decided(change topology.Command, before, after *topology.State)
}

// Node is one node's membership in its cluster.
type Node struct {
	options Options
	// settings provides the announced addresses and the node timeout.
	settings *settings.Settings
	at       *step.Current
	host     Host
	counters *Counters

	self    wire.NodeID
	boot    uint64
	started bool
	// state is the current configuration. After New, only install changes it.
	state *topology.State
	// checked is the last configuration that Check verified. Configurations are immutable.
	checked *topology.State
	// gossip is the failure detector. It is nil until canSend is set.
	gossip *gossip.Machine

	nodeLog
	raftGroup
	proposals
	propagation
	dissemination
	peerVersions
	registration
	voting
	joining
	meetings
	leaving
	requestTable
	bus
	monitor monitor
	observedAddrs
	raftPeers
	discovery
	identityCheck
	bootstrap bootstrap
	conflict  conflict
}

// New restores a Node from its log, or returns an error for an unusable record. If the log is new,
// so is the node, in a single-node cluster without slots. The caller shares settings, at and
// counters with the Node. Call Resume next; host is not called before then.
func New(options Options, settings *settings.Settings, at *step.Current, counters *Counters, host Host, log Recovered) (*Node, error) {
	n := &Node{options: options, settings: settings, at: at, counters: counters, host: host}
	last, records, err := log.load()
	if err != nil {
		return nil, err
	}
	if last == nil {
		n.state = n.newCluster()
	} else {
		options.Marks.Hit(marks.RebootFromRecord)
		n.self, n.boot = last.Node, last.Boot
		n.state, n.attempt, n.retired = last.State, last.attempt, last.retired
		n.DataLog, n.conflict.fence = last.dataLog, last.fence
	}
	n.boot++
	n.appended, n.persisted = log.Position, log.Position
	n.pullEnd, n.archive = step.Never, topology.NewArchive(archiveSize)
	if err := n.recoverRaft(records); err != nil {
		return nil, err
	}
	n.archiveState()
	n.beginBootstrap()
	return n, nil
}

// ID returns the node ID.
func (n *Node) ID() wire.NodeID { return n.self }

// Boot returns the boot number, which starts at 1 and rises with each restart.
func (n *Node) Boot() uint64 { return n.boot }

// State returns the current configuration.
func (n *Node) State() *topology.State { return n.state }

// Advance does the work that is due: failure detection, raft, the protocols around them, and
// closing idle streams.
func (n *Node) Advance() {
	if n.gossip != nil {
		if n.gossip.NextDeadline() <= n.at.Now {
			n.gossip.Advance(n.at.Now)
		}
		n.drainGossip()
	}
	n.advanceConfiguration()
	if n.nextStreamSweep <= n.at.Now {
		n.sweepStreams()
	}
}

// NextDeadline returns when Advance or Watch must be called next.
func (n *Node) NextDeadline() time.Duration {
	deadline := min(n.nextStreamSweep, n.configurationDeadline(), n.monitorDeadline())
	if n.gossip != nil {
		deadline = min(deadline, n.gossip.NextDeadline())
	}
	return deadline
}

// Check verifies the invariants. It is slow, and meant for tests and simulations.
func (n *Node) Check() error {
	if err := errors.Join(n.checkLog(), n.checkRaft(), n.checkProposals(), n.checkPropagation(), n.checkDissemination(), n.checkJoining(), n.checkObserved()); err != nil {
		return err
	}
	if n.checked != n.state {
		if err := n.state.Check(); err != nil {
			return err
		}
		n.checked = n.state
	}
	if n.gossip != nil {
		return n.gossip.Check()
	}
	return nil
}

// String returns a multi-line description for debugging.
func (n *Node) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "log: %d records appended, %d durable, %d proposals pending\n", n.appended, n.persisted, len(n.pending))
	fmt.Fprintf(&b, "%v\n", n.machine)
	b.WriteString(n.state.String())
	if n.gossip != nil {
		b.WriteString(n.gossip.String())
	}
	return b.String()
}
