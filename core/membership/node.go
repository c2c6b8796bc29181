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

// Host is the node around its membership. None of these is called for a command on keys.
type Host interface {
	// Installed follows a change of the configuration in force, which was another one before.
	Installed(before *topology.State)
	// ServingChanged finds out anew whether the cluster is up: somebody's health has changed, or whether this node is joining another cluster, or
	// whether it has Recalled the configuration.
	ServingChanged()
	// Release sends the replies that have waited and may leave now.
	Release()
	// Receive handles a message of another member that is not about the cluster itself, and reports whether it knows the kind. The error is a
	// *wire.Error.
	Receive(message *wire.Envelope, reliable bool) (known bool, err error)
	// Heard notes which configuration another member has.
	Heard(peer wire.NodeID, stamp topology.Stamp)
	// Held returns the slots in which the node holds keys. There may be others as long as they are not all loaded.
	Held() (held slots.Set, loaded bool)
	// EndWay ends a slot's way from one shard to another for another node, which has asked for that.
	EndWay(request SlotRequest, done Outcome)
	// Objection returns what this node has against a change that another one means to propose, or nil.
	Objection(change topology.Command) error
}

// Options are what core.Options says of the cluster, by the same names.
type Options struct {
	Announce         Announce
	Gossip           gossip.Config
	MaxDatagram      int
	Consensus        consensus.Config
	VoterReplacement time.Duration
	SeedPeers        []netip.AddrPort
	Random           *random.Stream
	Marks            *marks.Set
	Points           points.Turns
	News             bool
	// Streams bounds the streams of the bus, StreamIdle how long one may be silent.
	Streams    int
	StreamIdle time.Duration
	// Observer is told of what is decided. Optional.
	Observer Observer
	// ClusterInit makes the node take all slots if its cluster has none. Optional.
	ClusterInit *ClusterInit
	// Consult asks the members whether they object to a change, and calls done with the first
	// objection or nil. ClusterInit requires it.
	Consult func(change topology.Command, done func(error))
}

// Observer learns what was decided about the configuration; see core.Observer.
type Observer interface {
	Decided(change topology.Command, before, after *topology.State)
}

// Node is a node as a member of its cluster.
type Node struct {
	options Options
	// settings are the node's own: how it is announced, and after which silence a member is taken for dead.
	settings *settings.Settings
	at       *step.Current
	host     Host
	counters *Counters

	self    wire.NodeID
	boot    uint64
	started bool
	// state is the configuration in force. It changes by install only.
	state *topology.State
	// checked is the configuration that Check has walked over already; it is immutable.
	checked *topology.State
	// gossip is nil until the node may speak.
	gossip *gossip.Machine

	persistence
	raftGroup
	proposals
	spreading
	dissemination
	standings
	description
	voting
	joining
	meetings
	leaving
	asked
	bus
	watch watch
	whereabouts
	places
	greetings
	tenure
	bootstrap bootstrap
	conflict  conflict
}

// New returns the membership of a node that has yet to Resume. Without a record in its log the node is a new one, in a cluster of its own that
// owns no slot. The error names an unusable record. The settings, the step and the counters are the node's, and the host is asked for
// nothing before Resume.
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
		n.state, n.attempt, n.raftIDs = last.State, last.attempt, last.raftIDs
		n.DataLog, n.conflict.fence = last.dataLog, last.fence
	}
	n.boot++
	n.appended, n.persisted = log.Position, log.Position
	n.pullEnd, n.archive = step.Never, topology.NewArchive(archived)
	if err := n.recoverGroup(records); err != nil {
		return nil, err
	}
	n.noteState()
	n.beginBootstrap()
	return n, nil
}

// ID returns the node's identity.
func (n *Node) ID() wire.NodeID { return n.self }

// Boot returns the number of this start of the node, from 1.
func (n *Node) Boot() uint64 { return n.boot }

// State returns the configuration in force.
func (n *Node) State() *topology.State { return n.state }

// Advance does what is due about the other members: tell them what is new, hear who lives, decide on the configuration.
func (n *Node) Advance() {
	if n.gossip != nil {
		if n.gossip.NextDeadline() <= n.at.Now {
			n.gossip.Advance(n.at.Now)
		}
		n.takeGossip()
	}
	n.advanceConfiguration()
	if n.nextStreamSweep <= n.at.Now {
		n.sweepStreams()
	}
}

// NextDeadline returns when Advance or Watch has something to do next.
func (n *Node) NextDeadline() time.Duration {
	deadline := min(n.nextStreamSweep, n.configurationDeadline(), n.newsDeadline())
	if n.gossip != nil {
		deadline = min(deadline, n.gossip.NextDeadline())
	}
	return deadline
}

// Check verifies the invariants. It walks over everything, and is meant for tests and simulations.
func (n *Node) Check() error {
	if err := errors.Join(n.checkLog(), n.checkGroup(), n.checkProposals(), n.checkSpreading(), n.checkDissemination(), n.checkJoining(), n.checkWhereabouts()); err != nil {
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

// String writes the node's part in the cluster over several lines.
func (n *Node) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "log: %d records appended, %d durable, %d proposals undecided\n", n.appended, n.persisted, len(n.undecided))
	fmt.Fprintf(&b, "%v\n", n.machine)
	b.WriteString(n.state.String())
	if n.gossip != nil {
		b.WriteString(n.gossip.String())
	}
	return b.String()
}
