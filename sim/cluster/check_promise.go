package cluster

import (
	"fmt"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/consensus"
	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/points"
	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/settings"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/tap"
	"github.com/ember-cluster/ember/sim/internal/spec"
)

// Invariant: whatever a node tells a client or a peer is true at that moment.
//
// A false promise harms a client only if a crash or a failover follows within milliseconds, which
// few runs arrange. So a monitor checks each promise when it is made. It keeps its own account from
// the bytes that enter and leave the node, and from the records that the disk has written and
// synced:
//
//	check_promise_disk.go       what a restart would recover, and what it would claim
//	check_promise_primary.go    the commit point, the lease, and changes of the in-sync set
//	check_promise_replica.go    acknowledgements, the grace period, and full syncs
//	check_promise_failover.go   the choice of a new primary
//	check_promise_reply.go      replies to clients
//	check_promise_migration.go  "ready", "taken" and "absent" in slot migration
//	check_promise_proposal.go   what a proposal with an unknown outcome demands
//	check_promise_expiry.go     the expiry floor
//	check_promise_readiness.go  what the node would say if it were asked now

// beatsPerLease is the number of beats in a lease. A primary sends a beacon at each beat.
const beatsPerLease = 5

// monitor checks the promises of one boot of a node. It is nil in an unchecked run.
type monitor struct {
	d *driver
	// settings are the node's current settings, and changes counts how often they have changed.
	settings *settings.Settings
	changes  int
	options  replication.Options
	raft     consensus.Config
	// ran is how long the node has run up to its latest step, at steppedAt. lastStep is what that
	// step added. It is at most one beat, because the node too counts a pause as a single beat.
	ran, lastStep, steppedAt time.Duration

	streams map[core.StreamID]*tappedStream
	// received and sent have the messages of the current step.
	received, sent []tap.Message
	// hits has the counts of watchedMarks before the current step.
	hits [len(watchedMarks)]uint64

	// before is the node's replication state at the end of the previous step, and now that at the
	// end of the current one. They are equal during a step.
	before, now member
	history     *shardHistory
	// peers has an element for each member and epoch from which the node has received a message.
	peers []*peer

	writes     writeTimes
	disk       diskAccount
	primary    primaryAccount
	replica    replicaAccount
	clients    clientAccount
	migrations migrationAccount
	handover   handoverAccount
	floor      floorAccount
	readiness  readinessAccount
	// forwards is set once the node log has failed. From then on the node may send its proposals
	// through a peer, and checkProposals cannot see whether one is pending.
	forwards bool
}

// member is a node's replication state at the end of a step.
type member struct {
	// repl is nil if the node does not replicate. The other fields are zero then.
	repl *replication.Machine
	// shard is the node's shard in the configuration that repl follows.
	shard topology.Shard
	// term is 0 on a replica. epoch is that of the entries that the node writes, or 0.
	term, epoch           uint64
	applied, end          replication.Position
	committed             uint64
	incomplete, takesOver bool
}

// peer is what a node has received from another member of its shard in one epoch. The monitor sees
// every message that arrives, but the node may have dropped some. Each field is therefore a bound
// that holds in either case.
type peer struct {
	id    wire.NodeID
	epoch uint64
	// stamp is the highest stamp received, and stampAt when it first arrived.
	stamp, stampAt time.Duration
	fromReplica
	fromPrimary
	standing heardStanding
}

// tappedStream is a bus stream.
type tappedStream struct {
	in, out tap.Stream
	// to is the node that had the address when this node opened the stream.
	to wire.NodeID
}

// watchedMarks are the decisions that the monitor cannot see in messages, because they become raft
// proposals or concern only the node itself.
var watchedMarks = [...]marks.Mark{
	marks.TakeoverProposed, marks.InSyncJoinProposed, marks.InSyncRemovalProposed, marks.QuorumChecked, marks.LongestLogChosen,
	marks.HistoryBegun, marks.Demoted, marks.FullSyncBegun, marks.FullSyncErased, marks.HandoverBegun, marks.MigrationFrozen,
}

// newMonitor returns the monitor of a node that is about to be created with these options.
func newMonitor(d *driver, options *core.Options) *monitor {
	return &monitor{
		d: d, settings: &d.facts.Settings, options: options.Replication, raft: options.Consensus,
		streams: map[core.StreamID]*tappedStream{}, history: &shardHistory{},
	}
}

// beforeNewSettings is called when CONFIG SET is about to take effect.
func (m *monitor) beforeNewSettings() {
	m.waive()
	m.changes++
	m.disk.excuseEntries(m.d.node.Replication())
}

// fail ends the run. The text continues a sentence that begins with the node's name.
func (m *monitor) fail(check, format string, args ...any) {
	m.d.cluster.World.Fail(sim.Violation, check, m.d.host.Name()+" "+fmt.Sprintf(format, args...))
}

// nameOf returns the name of the host that runs a node.
func (m *monitor) nameOf(id wire.NodeID) string {
	if i := slices.Index(m.d.cluster.ids, id); i >= 0 {
		return m.d.cluster.hosts[i].Name()
	}
	return id.String()
}

// hit reports whether the current step has hit one of watchedMarks.
func (m *monitor) hit(mark marks.Mark) bool {
	return m.d.cluster.marks.Hits(mark) != m.hits[slices.Index(watchedMarks[:], mark)]
}

// beginStep records an event that the node is about to handle.
func (m *monitor) beginStep(event core.Event) {
	if m == nil {
		return
	}
	m.received = m.received[:0]
	m.sent = m.sent[:0]
	for i, mark := range watchedMarks {
		m.hits[i] = m.d.cluster.marks.Hits(mark)
	}
	m.writes.beginStep()
	m.recordAccepted()
	m.replica.flushed = 0
	now := m.d.host.Now()
	m.lastStep = min(now-m.steppedAt, m.options.Lease/beatsPerLease)
	m.ran += m.lastStep
	m.steppedAt = now
	switch e := event.(type) {
	case *core.StreamData:
		m.received = m.stream(e.Stream).in.Feed(m.received, e.Bytes)
		handled := !m.awaitsScript() && !slices.Contains(m.d.closing, m.d.streams.ofNode(e.Stream))
		for i := range m.received {
			m.receive(&m.received[i], handled)
		}
	case *core.StreamClosed:
		delete(m.streams, e.Stream)
	case *core.Datagram:
		m.receiveBusy(e.Bytes)
	case *core.ClientBatch:
		for _, input := range e.Inputs {
			m.readRequests(input.Client, input.Bytes)
		}
	case *core.ClientOpened:
		m.clients.open(e.Client)
		if e.Session != "" { // its input begins at another node
			m.clients.close(e.Client)
		}
	case *core.ClientClosed:
		m.clients.close(e.Client)
	case *core.DiscardedSaved:
		m.replica.saved = !e.Failed
		m.replica.savedAt = m.writes.last.count
	default:
		m.diskEvent(event)
	}
}

func (m *monitor) stream(id core.StreamID) *tappedStream {
	s := m.streams[id]
	if s == nil {
		s = &tappedStream{}
		m.streams[id] = s
	}
	return s
}

// awaitsScript reports whether the node was a primary when its suspended script began, and must
// finish the script before it takes part in its shard's new epoch.
func (m *monitor) awaitsScript() bool {
	node := m.d.node
	if !node.ScriptSuspended() {
		return false
	}
	own, _ := node.State().ShardOf(node.ID())
	repl := node.Replication()
	return repl == nil || (repl.PrimaryTerm() > 0 && (repl.Shard().ID != own.ID || repl.Shard().Epoch != own.Epoch))
}

// receive records a message. Unless handled is set, the node may drop it.
func (m *monitor) receive(message *tap.Message, handled bool) {
	if message.Kind == tap.Standing {
		m.receiveStanding(message)
		return
	}
	if message.Kind > tap.Synced {
		m.receiveMigration(message)
		return
	}
	p := m.peer(message.Sender, message.Epoch)
	if message.Kind == tap.State || message.Kind == tap.Synced {
		m.receiveFromReplica(p, message, handled && message.Epoch == m.now.shard.Epoch)
	} else {
		m.readiness.heardPrimary = true
		m.receiveFromPrimary(p, message)
	}
}

// receiveBusy records a datagram with which a member says that it is in a long step.
func (m *monitor) receiveBusy(datagram []byte) {
	if wire.KindOf(datagram) != wire.KindReplication || m.now.repl == nil {
		return
	}
	envelope, err := wire.OpenDatagram(datagram)
	if err != nil {
		return
	}
	p := m.peer(envelope.Sender, m.now.shard.Epoch)
	m.replica.quiet = 0
	if facts.ListedBoot(&m.now.shard, envelope.Sender) == envelope.Boot && !m.now.takesOver {
		p.busyAt = m.d.host.Now()
		p.busy = true
	}
}

// peer returns what the node has received from a member in an epoch.
func (m *monitor) peer(id wire.NodeID, epoch uint64) *peer {
	for _, p := range slices.Backward(m.peers) {
		if p.epoch == epoch && p.id == id {
			return p
		}
	}
	m.peers = append(m.peers, &peer{id: id, epoch: epoch})
	return m.peers[len(m.peers)-1]
}

// endStep checks the step's effects before they are carried out.
func (m *monitor) endStep(effects []core.Effect) {
	if m == nil || refuses(effects) {
		return
	}
	m.updateMember()
	m.releaseAcknowledgement()
	if m.now.term > 0 {
		m.checkCommit()
	} else if m.before.term > 0 {
		m.recordLastCommit()
	}
	m.waive()
	m.checkFloor()
	m.recordLibraries()
	for i := range effects {
		m.checkEffect(&effects[i])
	}
	m.checkRecoverable()
	m.endMigrationStep()
	if m.now.term > 0 {
		m.checkPrimary()
	}
	if m.now.repl != nil {
		m.checkReplica()
	}
	m.checkHandover(effects)
	m.checkSwept()
	m.checkReadiness()
	m.checkProposals()
	m.checkTimeouts()
	m.checkProgress()
	m.before = m.now
}

func (m *monitor) checkEffect(effect *core.Effect) {
	switch effect.Kind {
	case core.Reply, core.ReplyAndDrain:
		m.readReplies(effect.Client, effect.Bytes)
	case core.CloseClient:
		m.clients.close(effect.Client)
	case core.OpenStream:
		c := m.d.cluster
		i := slices.IndexFunc(c.hosts, func(h *sim.Host) bool { return h.Address() == route(effect.To).Addr() })
		if i >= 0 {
			m.stream(effect.Stream).to = c.ids[i]
		}
	case core.SendStream:
		if kind := wire.KindOf(effect.Bytes); kind == wire.KindReplication || kind == wire.KindMigration {
			m.checkSent(m.stream(effect.Stream), effect.Bytes)
		}
	case core.Append, core.Release:
		if effect.Log == core.DataLog {
			m.diskEffect(effect)
		}
	}
}

// frameSlack allows for the headers of a message, which Config.Scale does not make smaller.
const frameSlack = wire.Overhead + 128

func (m *monitor) checkSent(s *tappedStream, frame []byte) {
	limit := points.Scale(m.d.cluster.Config.Scale).Of(wire.MaxFrame) + frameSlack
	if wire.KindOf(frame) == wire.KindReplication && len(frame) > limit {
		m.fail("message size", "sent a replica %d bytes in one message, but the bus takes only %d", len(frame), limit)
	}
	first := len(m.sent)
	m.sent = s.out.Feed(m.sent, frame)
	for i := first; i < len(m.sent); i++ {
		switch message := &m.sent[i]; {
		case message.Kind == tap.Standing:
			m.checkStanding(message)
		case message.Kind > tap.Synced && s.in.Peer.IsZero():
			m.checkMigrationMessage(s.to, message)
		case message.Kind > tap.Synced:
			m.checkMigrationMessage(s.in.Peer, message)
		case message.Epoch != m.now.shard.Epoch: // the node has left that epoch in this step
		case message.Kind == tap.State:
			m.checkAck(message)
		case message.Kind == tap.Synced:
			m.checkSyncedAck(message)
		default:
			m.checkPrimaryMessage(message)
		}
	}
}

// updateMember reads the node's replication state.
func (m *monitor) updateMember() {
	node, now := m.d.node, &m.now
	repl := node.Replication()
	if repl == nil {
		return
	}
	now.shard = *repl.Shard()
	if m.reconfigured() {
		m.history = m.d.cluster.historyOf(node.State(), now.shard.ID)
	}
	now.term = repl.PrimaryTerm()
	now.epoch = repl.Epoch()
	now.applied = repl.Applied()
	now.end = repl.End()
	now.committed = repl.Committed()
	now.incomplete = repl.Incomplete()
	now.takesOver = repl.TakesOver()
	if now.repl != repl {
		now.repl = repl
		m.beginReplication()
	}
	if now.epoch != m.before.epoch && now.epoch > 0 {
		m.beginEpoch()
	}
}

// reconfigured reports whether the node's shard has changed in this step.
func (m *monitor) reconfigured() bool {
	now, before := &m.now.shard, &m.before.shard
	return now.ID != before.ID || now.Epoch != before.Epoch || now.Revision != before.Revision ||
		len(now.Members) != len(before.Members)
}

// trusted reports whether the positions in the shard's log are comparable. They are not once a disk
// of that shard may have lost synced records, because a member may then reuse an epoch or deny what
// it acknowledged.
func (m *monitor) trusted() bool {
	c := m.d.cluster
	if c.oracle.Outside() != "" && m.now.repl != nil && !m.history.damaged && m.hasDamagedMember() {
		m.distrust("a member's disk lost synced data")
	}
	here := c.nodeCase(m.d.index)
	here.Shard = m.now.shard.ID
	return !c.oracle.Excuses(spec.LogPositions, here)
}

// hasDamagedMember reports whether a loss of synced records concerns the node's shard. A disk that
// has lied or rotted concerns all shards, because a voter may have forgotten a configuration.
func (m *monitor) hasDamagedMember() bool {
	c := m.d.cluster
	if c.diskDamaged(m.d.index) {
		return true
	}
	if !c.oracle.Holds(spec.LostRecords, spec.Case{To: c.World.Now()}) {
		return false
	}
	for i, id := range c.ids {
		if slices.Contains(m.now.shard.Members, id) && c.lostSynced(i) {
			return true
		}
	}
	return c.hasFault(sim.FaultDiskBitRot, sim.FaultDiskLyingSync)
}

// distrust records that the positions in the shard's log are no longer comparable.
func (m *monitor) distrust(reason string) {
	m.history.damaged = true
	m.d.cluster.distrust(m.now.shard.ID, reason)
}

func (c *Cluster) distrust(shard topology.ShardID, reason string) {
	c.oracle.Grant(&spec.Excuse{
		Ground: spec.LostHistory, Reason: reason, Shard: shard, From: c.World.Now(), To: sim.Never,
	})
}

// writeTime locates a mutation in the data log and in the shard's log, so that a check can tell
// whether the mutation is synced and whether it is committed.
type writeTime struct {
	// count numbers the boot's mutations from 1. It is 0 for no mutation.
	count uint64
	// record is the earliest record of the data log that can hold the mutation. It is 0 on a
	// replica, and if the log is off. gaps is the log's number of gaps at that time: each later gap
	// renumbers the records, and makes record meaningless.
	record uint64
	gaps   int
	// entry is a position within the entry that replicates the mutation, and term is the primary
	// term in which the node wrote that entry. Both are zero if it wrote none, as on a replica.
	entry replication.Position
	term  uint64
	// moved is set if the mutation belongs to a transfer of keys, and expired if it removes what
	// has expired.
	moved, expired bool
	// arrived is set if a transfer made the key's last change, not counting the removal of expired
	// fields.
	arrived bool
}

func later(a, b writeTime) writeTime {
	if b.count > a.count {
		return b
	}
	return a
}

// writeTimes has the last mutation of each key.
type writeTimes struct {
	keys map[string]*writeTime
	// flushed has the last flush of each slot, and flushedAll the last flush of all slots.
	flushed    map[slots.Slot]writeTime
	flushedAll writeTime
	last       writeTime
	// beforeStep is last.count at the start of the current step.
	beforeStep uint64
}

func (w *writeTimes) beginStep() { w.beforeStep = w.last.count }

// of returns the last mutation that has changed or deleted a key.
func (w *writeTimes) of(slot slots.Slot, key string) writeTime {
	last := later(w.flushedAll, w.flushed[slot])
	if own := w.keys[key]; own != nil {
		return later(last, *own)
	}
	return last
}

func (w *writeTimes) add(mutation *keyspace.Mutation, at writeTime) {
	if w.keys == nil {
		w.keys = map[string]*writeTime{}
		w.flushed = map[slots.Slot]writeTime{}
	}
	w.last = at
	switch mutation.Kind {
	case keyspace.FlushAll:
		w.flushedAll = at
	case keyspace.FlushSlot:
		w.flushed[mutation.Slot] = at
	case keyspace.Copy:
		w.set(mutation.Value)
	case keyspace.Rename:
		w.set(mutation.Key)
		w.set(mutation.Value)
	default:
		w.set(mutation.Key)
	}
}

func (w *writeTimes) set(key []byte) {
	if known := w.keys[string(key)]; known != nil {
		*known = w.last
		return
	}
	w.keys[string(key)] = new(w.last)
}

// applied records a mutation that the node is about to apply. The ordinal is 0 unless a command
// causes it.
func (m *monitor) applied(client core.ClientID, ordinal uint64, mutation *keyspace.Mutation) {
	node := m.d.node
	at := writeTime{count: m.writes.last.count + 1, moved: node.MovesKeys()}
	repl := node.Replication()
	own := repl == nil || repl.PrimaryTerm() > 0
	if own && m.logOpen() {
		at.record = m.disk.log.Written.Record + 1
		at.gaps = m.disk.log.Gaps
	}
	if repl != nil && repl.Epoch() > 0 {
		at.entry = replication.Position{Epoch: repl.Epoch(), Number: repl.End().Number + 1}
		at.term = repl.PrimaryTerm()
	}
	if mutation.Kind == keyspace.Delete || mutation.Kind == keyspace.Remove {
		value, _ := node.Space().Peek(mutation.Slot, mutation.Key)
		at.expired = value.AnyExpired(node.Wall())
	}
	if ordinal == 0 {
		m.countFlushed(mutation)
	}
	at.arrived = at.moved ||
		(mutation.Kind == keyspace.Remove && at.expired && m.writes.of(mutation.Slot, string(mutation.Key)).arrived)
	if own && m.d.cluster.reconfigures() {
		m.checkMigratingSlot(ordinal > 0, mutation, at)
	}
	m.writes.add(mutation, at)
	m.disk.uncompared += int64(len(mutation.Value)) + mutationWeight
	if r := m.clients.request(client, ordinal); r != nil && !node.ScriptSuspended() {
		r.shows = at
		r.wrote = r.wrote || !at.expired
	}
}
