// Package monitor keeps the account against which the checks hold a node's promises. Whatever a
// node tells a client or a peer must be true at that moment.
//
// A false promise harms a client only if a crash or a failover follows within milliseconds, which
// few runs arrange. So each promise is checked when it is made. A [Monitor] derives its account
// from the bytes that enter and leave the node, and from the records that the disk has written and
// synced. The checks embed it and subscribe to its topics, and keep their own state. They do not
// import each other: what one of them finds out for another is a topic here.
package monitor

import (
	"net/netip"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/tap"
)

// Cluster is what the monitors of all nodes share.
type Cluster struct {
	*facts.Run
	// Monitors has the monitor of each of Run.Nodes.
	Monitors []*Monitor
	// ready has the attempts at atomic migrations whose target has said that it has all keys.
	ready     []readyAttempt
	histories map[historyName]*ShardHistory
	// lastHostAt has the earlier results of hostAt. A host may have moved since.
	lastHostAt map[netip.Addr]int

	// Watched reports the monitor of a new boot. Checks subscribe to its topics and to those of its
	// node then. They get StepBegins after the monitor, and StepReturns before it.
	Watched facts.Topic[*Monitor]
	// ShardCommitted reports a committed change of a shard that has had replicas.
	ShardCommitted facts.Topic[*ShardChange]
}

// Watch gives each boot of a run a monitor.
func Watch(run *facts.Run) *Cluster {
	c := &Cluster{
		Run: run, Monitors: make([]*Monitor, len(run.Hosts)),
		histories: map[historyName]*ShardHistory{}, lastHostAt: map[netip.Addr]int{},
	}
	run.Booted.Subscribe(c.watch)
	run.Committed.Subscribe(c.recordChange)
	run.Retired.Subscribe(func(index int) { c.Monitors[index] = nil })
	return c
}

// Latest returns the monitor of a node's latest boot, even if that has ended, or nil.
func (c *Cluster) Latest(id topology.NodeID) *Monitor {
	if n := c.Run.Latest(id); n != nil {
		return c.Monitors[n.Index]
	}
	return nil
}

// Running returns the monitor of a node, or nil if it is down.
func (c *Cluster) Running(id topology.NodeID) *Monitor {
	if m := c.Latest(id); m != nil && m.Host.Up() {
		return m
	}
	return nil
}

// hostAt returns the index of the host that has an address, or -1.
func (c *Cluster) hostAt(address netip.Addr) int {
	hasAddress := func(h facts.Host) bool { return h.Address() == address }
	i, found := c.lastHostAt[address]
	if !found || i < 0 || !hasAddress(c.Hosts[i]) {
		i = slices.IndexFunc(c.Hosts, hasAddress)
		c.lastHostAt[address] = i
	}
	return i
}

// Monitor is the account of one boot of a node. Checks may keep the pointer.
type Monitor struct {
	*facts.Node
	Cluster *Cluster
	// Limits are the node's options for replication.
	Limits *replication.Options
	// Changes counts how often the node's settings have changed.
	Changes int
	// Takeover is set by package replies once the node has executed CLUSTER FAILOVER TAKEOVER.
	Takeover bool
	// Replaces is set by package replies once the node has executed REPLICAOF.
	Replaces bool
	// Clock is the host's time at the latest step.
	Clock time.Duration
	// hits has the counts of watchedMarks before the current step, by mark.
	hits [marks.Count]uint64

	streams map[core.StreamID]*tappedStream
	// Received and Sent have the messages of the current step.
	Received, Sent []tap.Message
	// Peers has an element for each member and epoch from which the node has received a message.
	Peers []*Peer

	// Before is the node's replication state at the end of the previous step, and Now that at the
	// end of the current one. They are equal during a step.
	Before, Now Member
	History     *ShardHistory
	Lease       LeaseAccount

	Writes  WriteTimes
	Disk    DiskAccount
	NodeLog NodeLog
	// unsynced has the records that SyncOverdue considers, oldest first.
	unsynced []timedRecord

	// Before a step, FromPrimary and FromMigration report the messages that arrive from a primary
	// and from the other end of a migration.
	FromPrimary, FromMigration facts.Topic[*tap.Message]
	// LogLoaded reports that Disk.Log has all recovered records, and LogResumes that the data log
	// continues without some of the node's mutations.
	LogLoaded, LogResumes facts.Topic[struct{}]
	// NodeRecordSynced reports each record that NodeLog.Memory has taken, because a crash may keep
	// that one and lose the next.
	NodeRecordSynced facts.Topic[struct{}]
	// During a step, Mutates reports a mutation before it enters Writes, and Swaps a swap of
	// two databases.
	Mutates facts.Topic[Write]
	Swaps   facts.Topic[WriteTime]

	// These follow a step in this order, before its effects are carried out. ReplicationBegins
	// reports a new replication machine, and Updated that Now is current. Commits reports an entry
	// that no primary has committed before. Each effect goes to Effect, and its messages to ToShard
	// or ToMigration. Stepped reports that the account has the whole step.
	ReplicationBegins, Updated facts.Topic[struct{}]
	Commits                    facts.Topic[replication.Position]
	Effect                     facts.Topic[*core.Effect]
	ToShard                    facts.Topic[*tap.Message]
	ToMigration                facts.Topic[Outgoing]
	Stepped                    facts.Topic[*facts.Step]

	// The checks emit these. Package replication emits Stores, and CommitsAlone when the only
	// in-sync member commits entries although min-in-sync is higher. Package recovery emits Loaded,
	// and package replies Redirects.
	Redirects    facts.Topic[Redirect]
	Stores       facts.Topic[StoredEntry]
	CommitsAlone facts.Topic[struct{}]
	Loaded       facts.Topic[LoadedData]
}

// Redirect is a MOVED, ASK, TRYAGAIN or CROSSSLOT that leaves the node, also within the reply to
// EXEC.
type Redirect struct {
	Client  core.ClientID
	Ordinal uint64
	// Command is the name of the command that it answers.
	Command, Text string
}

func (c *Cluster) watch(n *facts.Node) {
	m := &Monitor{
		Node: n, Cluster: c, Limits: &n.Options.Replication,
		streams: map[core.StreamID]*tappedStream{}, History: &ShardHistory{},
		Writes: WriteTimes{keys: map[string]*WriteTime{}, flushed: map[slots.Slot]WriteTime{}},
	}
	c.Monitors[n.Index] = m
	m.watchNodeLog()
	m.watchUnsynced()
	n.StepBegins.Subscribe(m.beginStep)
	n.Applies.Subscribe(m.applied)
	n.AppliesMetadata.Subscribe(m.appliedMetadata)
	n.SettingsChange.Call(func() { m.Changes++ })
	c.Watched.Emit(m)
	n.StepReturns.Subscribe(m.endStep)
}

// watchedMarks are the decisions that the monitor cannot see in messages, because they become raft
// proposals or concern only the node itself.
var watchedMarks = [...]marks.Mark{
	marks.TakeoverProposed, marks.InSyncJoinProposed, marks.LongestLogChosen, marks.HistoryBegun,
	marks.Demoted, marks.FullSyncErased, marks.MigrationFrozen, marks.OldCopyDropped,
}

// Hit reports whether the current step has hit a mark, which must be one of watchedMarks.
func (m *Monitor) Hit(mark marks.Mark) bool {
	return m.Run.Marks.Hits(mark) != m.hits[mark]
}

// beginStep records an event that the node is about to handle.
func (m *Monitor) beginStep(step *facts.Step) {
	m.Received = m.Received[:0]
	m.Sent = m.Sent[:0]
	for _, mark := range &watchedMarks {
		m.hits[mark] = m.Run.Marks.Hits(mark)
	}
	m.Writes.BeforeStep = m.Writes.Last.Count
	m.recordAccepted()
	m.Clock = m.Host.Now()
	switch e := step.Event.(type) {
	case *core.StreamData:
		m.Received = m.stream(e.Stream).in.Feed(m.Received, e.Bytes)
		handled := !m.awaitsScript() && !m.Driver.Closes(e.Stream)
		for i := range m.Received {
			m.receive(&m.Received[i], handled)
		}
	case *core.StreamClosed:
		delete(m.streams, e.Stream)
	default:
		m.diskEvent(e)
	}
	m.forgetSynced()
}

// endStep records the step's effects before they are carried out.
func (m *Monitor) endStep(step *facts.Step) {
	if step.Refuses() {
		return
	}
	m.updateMember()
	m.Updated.Emit(struct{}{})
	if m.Now.Term > 0 {
		m.recordCommit()
	} else if at, ok := m.lastCommit(); ok { // the step has deposed the node
		m.History.Commit(at, m.Before.Shard.Epoch)
	}
	for i := range step.Effects {
		m.recordEffect(&step.Effects[i])
	}
	m.recordAbandoned()
	if m.Now.Term > 0 {
		m.recordWallClock()
	}
	m.Stepped.Emit(step)
	m.Before = m.Now
}

func (m *Monitor) recordEffect(effect *core.Effect) {
	m.Effect.Emit(effect)
	switch effect.Kind {
	case core.OpenStream:
		if i := m.Cluster.hostAt(m.Driver.Route(effect.To)); i >= 0 {
			m.stream(effect.Stream).to = m.Run.IDs[i]
		}
	case core.SendStream:
		if kind := wire.KindOf(effect.Bytes); kind == wire.KindReplication || kind == wire.KindMigration {
			m.send(m.stream(effect.Stream), effect.Bytes)
		}
	case core.Append:
		if effect.Log == core.DataLog {
			m.appendRecord(effect)
		}
	}
}
