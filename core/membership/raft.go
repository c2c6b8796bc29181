package membership

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/consensus"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// raftGroup is the node's part in the raft group that commits configuration changes. A node is
// either a member of the group or an observer, which proposes through the voters. A single node is
// the only voter of its group.
//
//	Propose ──► machine ──records──► log ──Persisted──► machine ──► committed
//	               │  ▲                                    │            │
//	               ▼  │                                    ▼            ▼
//	          raft messages                        proposal outcomes  install
type raftGroup struct {
	at      *step.Current
	options *Options

	machine   *consensus.Machine
	committed *stateMachine
	// dirty is set when the machine may have work to do or output to collect.
	dirty bool
	// restored is set from the start of a backup until the cluster has readmitted the node.
	restored bool
}

// stateMachine is the raft state machine: the configuration after the committed entries that this
// node has applied. An observer applies no entries and gets its configuration from its peers.
type stateMachine struct {
	state *topology.State
	// machine provides the current members of the raft group.
	machine *consensus.Machine
	// observer is notified of each committed change. It may be nil.
	observer Observer
	asserts  bool
}

// These fail to compile if topology's limits exceed those of consensus.
const (
	_ = uint(consensus.MaxResult - maxVersionBytes - topology.MaxResultBytes)
	_ = uint(consensus.MaxVoters - topology.MaxVoters)
)

// maxVersionBytes bounds the encoded version that precedes a result. That is the version against
// which the command was refused, or the one that it produced.
const maxVersionBytes = 10

// Apply implements consensus.StateMachine. Every node skips an entry that does not decode.
//
// A member of the raft group cannot be forgotten, even if it is no longer among the configured
// voters, because the group may need its vote to remove it. The members are a function of the
// preceding entries, so all nodes reach the same result.
func (a *stateMachine) Apply(_ uint64, data []byte) []byte {
	change, err := topology.DecodeCommand(data)
	if err != nil {
		return nil
	}
	before, result := a.state, topology.Result{}
	if node, forgets := a.forgetsMember(change); forgets {
		result.Err = &topology.Refusal{Reason: topology.NodeVotes, Node: node}
	} else {
		a.state, result = a.state.Apply(change)
	}
	if a.observer != nil {
		a.observer.Decided(change, before, a.state)
	}
	return topology.AppendResult(wire.AppendUvarint(nil, a.state.Version), result)
}

// Dismisses reports whether a proposal forgets a node, which then discards its raft log. Package
// consensus holds such a proposal back while the members change.
func (a *stateMachine) Dismisses(data []byte) bool {
	change, err := topology.DecodeCommand(data)
	return err == nil && forgetsNode(change)
}

func forgetsNode(change topology.Command) bool {
	if batch, ok := change.(topology.Batch); ok {
		return slices.ContainsFunc(batch.Commands, forgetsNode)
	}
	_, forgets := change.(topology.Forget)
	return forgets
}

// forgetsMember reports whether a command would forget a member of the raft group.
func (a *stateMachine) forgetsMember(change topology.Command) (wire.NodeID, bool) {
	switch c := change.(type) {
	case topology.Forget:
		for _, member := range a.machine.Members() {
			if member.Node == c.Node {
				return c.Node, true
			}
		}
	case topology.Batch:
		for _, one := range c.Commands {
			if node, forgets := a.forgetsMember(one); forgets {
				return node, true
			}
		}
	}
	return wire.NodeID{}, false
}

// AppendState implements consensus.StateMachine.
func (a *stateMachine) AppendState(dst []byte) []byte { return a.state.Append(dst) }

// CheckState implements consensus.StateMachine.
func (a *stateMachine) CheckState(data []byte) error {
	state, err := topology.Decode(data)
	if err == nil && state.Cluster != a.state.Cluster {
		return errors.New("membership: the configuration is of another cluster")
	}
	return err
}

// Restore implements consensus.StateMachine.
func (a *stateMachine) Restore(data []byte) {
	state, err := topology.Decode(data)
	if err != nil {
		panic("membership: a configuration that was checked does not decode: " + err.Error())
	}
	a.state = state
}

// raftConfig returns the raft settings for a generation of the cluster.
func (o *Options) raftConfig(generation uint64) consensus.Config {
	config := o.Consensus
	config.Generation = generation
	config.MaxState = topology.MaxStateBytes
	return config
}

// newStateMachine returns a state machine that starts at the given configuration.
func (o *Options) newStateMachine(state *topology.State) *stateMachine {
	return &stateMachine{state: state, observer: o.Observer, asserts: o.Marks != nil}
}

// restore restores the raft machine from its records. The machine does not run until Resume. A
// single node without raft records founds a new group.
func (g *raftGroup) restore(view clusterView, records [][]byte) error {
	g.committed = g.options.newStateMachine(view.state)
	config := g.options.raftConfig(view.state.Generation)
	if len(records) == 0 && len(view.state.Nodes()) == 1 {
		g.machine = consensus.Bootstrap(config, 0, view.self, g.committed, g.options.Random)
	} else {
		machine, err := consensus.New(config, 0, view.self, g.committed, g.options.Random, records)
		if err != nil {
			return err
		}
		g.machine = machine
	}
	g.committed.machine = g.machine
	if len(records) > 0 {
		g.machine.Compact() // the records' positions in the log are no longer known
	}
	return nil
}

// newer reports whether a configuration is newer than another of the same cluster.
func newer(a, b *topology.State) bool {
	return topology.Stamp{
		Generation: a.Generation, Version: a.Version,
	}.Newer(topology.Stamp{Generation: b.Generation, Version: b.Version})
}

// enterGroup makes the node an observer of the raft group of another cluster or generation.
func (n *Node) enterGroup(state *topology.State) {
	n.proposals.failAll(errUnknownOutcome)
	n.raft.committed = n.options.newStateMachine(state)
	var records [][]byte
	if raftID := n.retired.highest(state.Cluster, state.Generation); raftID > 0 {
		records = append(records, consensus.ObserverRecord(state.Generation, raftID))
	}
	machine, err := consensus.New(n.options.raftConfig(state.Generation), n.at.Now, n.self, n.raft.committed,
		n.options.Random, records)
	if err != nil {
		panic("membership: raft refuses an observer record: " + err.Error())
	}
	n.replaceMachine(machine)
	if len(records) > 0 {
		machine.Compact() // the log may hold records from an earlier membership in this group
	}
}

// foundGroup makes the node the only voter of a new raft group.
func (n *Node) foundGroup(state *topology.State) {
	n.proposals.failAll(errUnknownOutcome)
	n.raft.committed = n.options.newStateMachine(state)
	n.replaceMachine(consensus.Bootstrap(n.options.raftConfig(state.Generation), n.at.Now, n.self, n.raft.committed,
		n.options.Random))
}

// replaceMachine switches to a new raft machine. The old one's records are no longer needed.
func (n *Node) replaceMachine(machine *consensus.Machine) {
	n.raft.machine = machine
	n.raft.committed.machine = machine
	n.raftPeers = raftPeers{}
	n.log.unsynced = nil
	n.log.restart = 0
	n.log.sinceRestart = 0
	n.raft.dirty = true
}

// resumeRaft starts the machine's clock and appends the records that must be durable before the
// node sends anything.
func (n *Node) resumeRaft() {
	n.raft.machine.Resume(n.at.Now)
	n.raft.syncVoters(n.state)
	n.drainRaft()
	n.detectRestore()
	n.logOldFormat()
}

// syncVoters passes the configured voters to the raft machine.
func (g *raftGroup) syncVoters(state *topology.State) {
	g.machine.SetVoters(state.Voters())
	g.machine.SetPeers(state.Voters())
	g.dirty = true
}

// maxRaftIterations detects an endless loop in advanceRaft. It is far above any legitimate count.
const maxRaftIterations = 10_000

// advanceRaft runs the raft machine until it has nothing left to do at the current time.
func (n *Node) advanceRaft() {
	for iterations := 0; n.raft.dirty || n.raft.machine.NextDeadline() <= n.at.Now; iterations++ {
		if iterations == maxRaftIterations {
			panic(fmt.Sprintf("membership: raft is in an endless loop at %v: %v", n.at.Now, n.raft.machine))
		}
		n.raft.machine.Advance(n.at.Now)
		n.drainRaft()
	}
}

// drainRaft carries out the machine's output. Records come first, as package consensus requires.
func (n *Node) drainRaft() {
	n.raft.dirty = false
	out := n.raft.machine.Take()
	for i := range out.Records {
		n.appendRaftRecord(&out.Records[i])
	}
	n.sendRaftMessages(out.Sends, false)
	n.installCommitted()
	n.sendRaftMessages(out.Sends, true)
	for i := range out.Answers {
		n.proposalAnswered(&out.Answers[i])
	}
}

// installCommitted applies the configuration that raft has committed, if it is newer.
func (n *Node) installCommitted() {
	if !newer(n.raft.committed.state, n.state) {
		return
	}
	if _, member := n.raft.committed.state.Node(n.self); member {
		n.install(n.raft.committed.state)
	} else if !n.adoption.founding {
		n.becomeSolo(n.raft.committed.state)
	}
}

// appendRaftRecord appends a raft record. A restart record supersedes all earlier raft records, so
// the node record is rewritten just before it, which lets the whole earlier log be released.
func (n *Node) appendRaftRecord(record *consensus.Record) {
	if n.log.err != nil {
		return
	}
	if record.Restart && n.started && n.log.nodeRecord != n.log.appended {
		n.log.restart = 0
		n.WriteRecord()
	}
	position := n.log.append(func(dst []byte) []byte {
		return appendConsensusRecord(dst, n.raft.committed.state.Cluster, record.Bytes)
	})
	if record.Restart {
		n.log.restart = position
		n.log.sinceRestart = 0
	}
	n.log.unsynced = append(n.log.unsynced, raftRecordPosition{position: position, number: record.Position})
}

// compact makes the raft machine rewrite all that it needs from the log.
func (g *raftGroup) compact() {
	g.machine.Compact()
	g.dirty = true
}

// sendRaftMessages sends either the messages that carry a proposal's outcome or all the others.
// Outcomes are sent after the install, so that they follow the configuration that contains them.
func (n *Node) sendRaftMessages(sends []consensus.Send, outcomes bool) {
	for i := range sends {
		if n.canSend && sends[i].Outcome == outcomes {
			n.sendRaftMessage(&sends[i])
		}
	}
}

// sendRaftMessage sends a raft message, as a datagram if it fits and may be lost.
func (n *Node) sendRaftMessage(send *consensus.Send) {
	kind, payload := n.raftPeers.addressTo(send.To, send.Payload)
	if send.Reliable || len(payload) > n.options.datagramRoom() {
		n.sendUnordered(send.To, kind, payload)
	} else {
		n.sendDatagram(send.To, kind, payload)
	}
}

// receiveRaft handles a raft message. One that the machine refuses is counted but is no error,
// because it may just be late.
//
// A node whose log has failed ignores raft messages, as if it were down: it can promise nothing,
// and its backlog of records would only grow. So does a node that is founding a new cluster,
// because its record already lists the raft IDs under which it has made promises.
func (n *Node) receiveRaft(from wire.NodeID, payload []byte) error {
	if n.log.err != nil || n.adoption.founding || n.awaitsConfigurationOf(from, payload) {
		return nil
	}
	err := n.raft.machine.Receive(n.at.Now, from, payload)
	var refusal *consensus.Error
	if errors.As(err, &refusal) {
		n.options.Marks.Hit(marks.ConsensusRefused)
		n.counters.ConsensusRefused++
		return nil
	}
	if err == nil {
		n.raftPeers.record(from, payload)
	}
	n.raft.dirty = true
	return err
}

// Consensus returns the node's raft machine. The caller must not modify it, except by Resign.
func (n *Node) Consensus() *consensus.Machine { return n.raft.machine }

// AppliedFromLog reports whether the node produced the current configuration by applying entries of
// its own raft log. Otherwise the configuration is stored in a node record.
func (n *Node) AppliedFromLog() bool {
	return n.raft.machine.Role() != consensus.Observer && n.raft.committed.state == n.state
}

// Idle reports whether the node has no configuration change to propose, wait for or apply. A node
// whose log has failed has nothing to propose.
func (n *Node) Idle() bool {
	if len(n.proposals.pending) > 0 || n.adoption.state != nil || n.join.attempt != nil {
		return false
	}
	return n.log.err != nil || len(n.registrationChanges()) == 0
}

func (g *raftGroup) check(state *topology.State, founding bool) error {
	if g.committed.state.Cluster != state.Cluster {
		return fmt.Errorf("membership: raft has the state of cluster %v, but the node is in %v",
			g.committed.state.Cluster, state.Cluster)
	}
	if newer(g.committed.state, state) && !founding {
		return fmt.Errorf("membership: version %d is committed, but %d is current",
			g.committed.state.Version, state.Version)
	}
	return g.machine.Check()
}

// BootRegistered reports whether the current configuration has this boot's number. It then includes
// everything that the node knew before the restart, and everything committed while the node was
// down, when its slots may have been reassigned without its consent. It is false while a
// founder is missing (founders.go), and at an old format level, where a join can register a boot.
func (n *Node) BootRegistered() bool {
	known, _ := n.state.Node(n.self)
	return known.Boot >= n.boot && !n.lacksFounder && !n.awaitsFormat()
}

// DefaultConsensus returns the default raft settings. The leader may also be a shard's primary. The
// timeouts are short enough to elect a new leader before that shard's grace period ends, because
// promoting a replica needs a commit.
func DefaultConsensus() consensus.Config {
	config := consensus.DefaultConfig()
	config.HeartbeatInterval = 250 * time.Millisecond
	config.ElectionTimeout = time.Second
	config.MaxState = topology.MaxStateBytes
	return config
}
