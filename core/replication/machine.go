package replication

import (
	"math"
	"time"

	"github.com/ember-cluster/ember/core/points"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// Node is what a Machine needs of the node around it.
type Node interface {
	// Propose has a change of the configuration decided. Settled is told of the outcome, once, when it is in force here or will not be known. With an error
	// nobody was asked.
	Propose(change topology.Command, settled func(topology.Result, error)) error
	// Send sends a message to a member. It may be lost, come twice, or late.
	Send(to wire.NodeID, payload []byte)
	// Keep has the disk take an entry that is not applied yet, and comes behind a position. It is lent for the call.
	Keep(after Position, e Entry)
	// Apply changes the data by an entry. It is lent for the call.
	Apply(e Entry)
	// Copy begins to copy all data.
	Copy() Cursor
	// Load changes the data by a page of a copy. It is lent for the call.
	Load(p Page)
}

// Page is a part of a copy of all data.
type Page struct {
	// After is the position of the data, before the page and behind it.
	After Position
	// Data are what a Cursor of the primary has written.
	Data []byte
	// First says that all that the node had before is void, its log too, and Last that the data are complete again. Until then a restart has no data.
	First, Last bool
}

// Cursor copies all data, a page at a time, while they go on changing. Who applies the pages, and between them the entries that come between them, has the
// same data in the end. It is how keyspace.CopyCursor works.
type Cursor interface {
	// Page appends about so many bytes to dst.
	Page(dst []byte, bytes int) []byte
	Done() bool
	Close()
}

// Never is the deadline of one who waits for nothing.
const Never = time.Duration(1<<63 - 1)

// longAgo is before any instant of any clock, and far enough from the end of time to count with.
const longAgo = -time.Duration(1 << 61)

// Start is what a node begins with.
type Start struct {
	Now time.Duration
	// Self and Boot are the node and the number of this start.
	Self wire.NodeID
	Boot uint64
	// Since is the earliest start from which on the node's log has lost nothing that the node had said to have: Boot, unless it syncs always or was shut
	// down in order.
	Since uint64
	// Applied is the position of the node's data. Void says that they are incomplete: the last page of a copy has not come.
	Applied Position
	Void    bool
	// Log is the end of the node's log, behind the position Base, as much of it as there is memory for. Entries behind Applied are not in the data. Without any,
	// Base does not count. The machine keeps the data of large entries without copying them.
	Base Position
	Log  []Entry
	// Healths reports which members have failed. If it is nil, none has.
	Healths Healths
	// MayDiscard is called before a full sync erases committed data that the primary may lack. The
	// full sync waits, and calls it again, until it returns true. If it is nil, the data are erased.
	MayDiscard func() bool
}

// Machine has a node's part in the replication of its shard. See the package's documentation.
type Machine struct {
	// Points lets a simulation force rare branches. It is nil in production.
	Points points.Turns

	node    Node
	options Options
	now     time.Duration
	start   Start
	// shard is the node's in the configuration in force. Its ID is zero until there is one.
	shard topology.Shard
	// log has the entries that others may need. Those behind applied are the tail: they are not in the data yet.
	log history
	// applied is where the data are. Invariant: the log has it; a replica's is behind committed only if it has been a primary, or has just been copied.
	applied Position
	// committed is the number up to which all effects are known to survive any failover. It never falls while the data are whole.
	committed uint64
	// durable is the number up to which the disk has the log, as far as the node has said.
	durable uint64
	// promised is when the node last answered a beacon: it serves nothing until a whole grace has passed since. (R6)
	promised time.Duration
	// void says that the data are incomplete: a copy has begun and has not ended.
	void bool
	// written is the number up to which the disk has taken the log, or NoDisk.
	written uint64
	// silenced says that the node does not know what it would have after a restart: until it does, others are told nothing that they could count on.
	silenced bool
	// congested says that much of a copy waits for the node's disk.
	congested bool
	// moves counts how often the node has come into another shard since its start: its data are others then, and the primary must not think that it has them.
	moves uint64
	// office is what the node does as the primary, nil if it is none. replica is the rest.
	office  *office
	replica replica
	relief  relief
	// coverage says which committed entries the history is known to have.
	coverage coverage
	// spoke is set once this boot has proposed a change or answered a primary.
	spoke bool
	// bootReused is set once the configuration has shown an earlier run with this boot number.
	bootReused bool
	losses
	// patience is for how many more beats than others the node waits before it takes over. A passive one never does by itself.
	patience int
	passive  bool
	// tenure numbers the times in which this node has been the primary without a break.
	tenure uint64
	// proposal numbers the changes that were proposed, so that the outcome of an old one is told from that of the last.
	proposal uint64
	// commands counts those that the node has executed: while there are some, copying leaves them room.
	commands uint64
	// entries and out are memory for messages.
	entries, out []byte
}

// New returns the machine of a node in one of its starts. The error says why its options are none.
func New(node Node, options Options, start Start) (*Machine, error) {
	if err := options.Check(); err != nil {
		return nil, err
	}
	m := &Machine{node: node, options: options, now: start.Now, start: start, applied: start.Applied, void: start.Void}
	m.promised = start.Now // what it answered before the start is not known (R8)
	if len(start.Log) == 0 {
		m.log.reset(start.Applied)
	} else {
		m.log.reset(start.Base)
	}
	m.log.owns = true
	for _, e := range start.Log {
		m.log.append(e)
	}
	m.log.owns = false
	m.start.Log = nil
	m.durable, m.written = m.log.last().Number, NoDisk
	return m, nil
}

// Follow takes a configuration that is in force now. The disk must have it if it changes the node's shard: after a restart the node must not believe in an older one,
// in which it was alone.
func (m *Machine) Follow(now time.Duration, state *topology.State) {
	m.now = now
	if m.checkBoot(state); m.bootReused {
		m.leaveOffice()
		m.shard = topology.Shard{}
		return
	}
	defer m.updateCoverage()
	shard, _ := state.ShardOf(m.start.Self)
	before := m.shard
	m.shard = shard
	switch {
	case shard.ID != before.ID && !before.ID.IsZero():
		m.moved()
	case shard.Revision == 0 && before.ID.IsZero():
		m.promised = longAgo // the shard never had a replica, and so this node never was one
	}
	if shard.ID == before.ID && shard.Epoch == before.Epoch {
		m.revised(before.Revision)
		return
	}
	m.proposal++
	m.settleRisk()
	if shard.Primary == m.start.Self {
		m.takeOffice(&before)
		return
	}
	m.leaveOffice()
	m.replica = replica{beatAt: now + m.options.beat()}
}

// moved follows the node into another shard: there its data are worth nothing, unless it is alone.
func (m *Machine) moved() {
	m.leaveOffice()
	m.moves++
	m.coverage = coverage{}
	if m.shard.Primary != m.start.Self {
		m.forget()
	}
}

// forget makes the data void.
func (m *Machine) forget() {
	m.void, m.applied, m.committed, m.durable = true, Position{}, 0, 0
	m.log.reset(Position{})
}

// revised follows a change of who is in sync, or a member, in the same epoch.
func (m *Machine) revised(before uint64) {
	if m.shard.Revision != before {
		m.proposal++ // what was proposed for another revision cannot come true any more
		m.replica.proposing = false
		if m.office != nil {
			m.office.proposing, m.office.assured, m.office.adding = false, true, nil
		}
	}
	if m.office != nil {
		m.meet()
		m.commit()
	}
}

// Advance does what is due, and sends what has gathered. The node calls it at the end of each Step.
func (m *Machine) Advance(now time.Duration) {
	m.now = now
	switch {
	case m.shard.ID.IsZero():
	case m.office != nil:
		m.serve()
	default:
		m.watch()
	}
}

// Executed notes how many commands the node has executed in all, before it calls Advance.
func (m *Machine) Executed(commands uint64) { m.commands = commands }

// NextDeadline returns when Advance has something to do.
func (m *Machine) NextDeadline() time.Duration {
	switch {
	case m.shard.ID.IsZero():
		return Never
	case m.office != nil:
		return m.office.deadline(m)
	case m.replica.unwritten && !m.silenced:
		return m.now
	}
	return m.replica.beatAt
}

// Receive takes a message of another member, which is at some start. The error is a *wire.Error.
func (m *Machine) Receive(now time.Duration, from wire.NodeID, boot uint64, payload []byte) error {
	m.now = now
	message, err := decodeMessage(payload)
	switch {
	case err != nil:
		return err
	case message.epoch != m.shard.Epoch: // R1: nothing that was said in another epoch counts
	case message.kind == messageState:
		if m.office != nil {
			m.answered(from, boot, &message)
		}
	case message.kind == messageSynced:
		if m.office != nil {
			m.office.heardSynced(from, boot, &message)
		}
	case m.office == nil && from == m.shard.Primary:
		m.heed(boot, &message)
	}
	return nil
}

// Persisted notes that the disk has the log up to a position: the end of an entry, or where the data were after a page.
func (m *Machine) Persisted(now time.Duration, p Position) {
	m.now = now
	known, ok := m.log.at(p.Number)
	if p.Number <= m.durable || p.Number > m.log.last().Number || p.Epoch > 0 && (!ok || known != p) {
		return // it was cut off since
	}
	m.durable = p.Number
	m.replica.owes = true
	if m.office != nil {
		m.commit()
	}
}

// kept returns the number up to which the node has the effects, in the sense of its options.
func (m *Machine) kept(number uint64) uint64 {
	if m.options.Always {
		return min(number, m.durable)
	}
	return number
}

// Committed returns the number up to which all effects survive any failover. What shows a later one must wait. (R3)
func (m *Machine) Committed() uint64 { return m.committed }

// Tenure returns a number that stays the same as long as this node is the primary without a break, 0 while it is not. What waits for a position to be
// committed must be given up when it changes: another primary may have made other effects with the same numbers, and the outcome is unknown.
func (m *Machine) Tenure() uint64 {
	if m.office == nil {
		return 0
	}
	return m.tenure
}

// Applied returns the position of the data.
func (m *Machine) Applied() Position { return m.applied }

// End returns the position at the end of the log.
func (m *Machine) End() Position { return m.log.last() }

// Origin returns the position from which the node went on as the primary, in the epoch that there is. It is zero if nobody knows.
func (m *Machine) Origin() Position {
	if m.office == nil {
		return Position{}
	}
	return m.office.origin
}

// Epoch returns the epoch of what Append is given, 0 if that is nobody else's.
func (m *Machine) Epoch() uint64 {
	if m.office == nil || !m.office.owned {
		return 0
	}
	return m.shard.Epoch
}

// EachPending calls do with the entries that are not applied yet, and the position before each. They are lent for the call.
func (m *Machine) EachPending(do func(after Position, e Entry)) {
	after := m.applied
	for i := m.log.behind(m.applied.Number); i < len(m.log.entries); i++ {
		do(after, m.log.entries[i].Entry)
		after = m.log.entries[i].Position
	}
}

// SetMinimum says how many members must have a write before it is committed.
func (m *Machine) SetMinimum(members int) { m.options.Minimum = min(max(members, 1), maxMinimum) }

// SetPatience says for how many more beats than others this node waits before it takes over by itself, or that it never does.
func (m *Machine) SetPatience(beats int, takesOver bool) { m.patience, m.passive = beats, !takesOver }

// SetAlways says whether a member has an entry only when its disk has it.
func (m *Machine) SetAlways(always bool) { m.options.Always = always }

// NoDisk is what Written is told by a node without a log on a disk, and what counts until it is told anything.
const NoDisk = math.MaxUint64

// Written notes that the disk has taken the log up to a number, durable or not. A replica says that it keeps an entry only behind that.
func (m *Machine) Written(number uint64) { m.written = number }

// Congest says whether so much waits for the disk that pages of a copy must not go on coming. They are not confirmed until it has caught up, and the primary makes no
// more than maxPages ahead of that.
func (m *Machine) Congest(congested bool) {
	m.replica.owes = m.replica.owes || m.congested && !congested && m.replica.told < m.replica.pages
	m.congested = congested
}

// Vouch says whether a restart of the node will have, or know that it lacks, what others count on.
func (m *Machine) Vouch(vouches bool) { m.silenced = !vouches }

// Shows reports whether the data are what the shard has acknowledged at some time, so that a replica may let clients read them.
func (m *Machine) Shows() bool { return !m.void && m.applied.Number <= m.committed }

// Void reports whether the data are incomplete: they are being copied, or are to be.
func (m *Machine) Void() bool { return m.void }

// Hears reports whether the node is a replica that has heard its primary lately.
func (m *Machine) Hears() bool {
	return m.office == nil && !m.shard.ID.IsZero() && m.replica.quiet <= beats && m.replica.stamp > 0
}

// Redundant reports whether the node is a replica whose primary has all its data, or whose data are
// incomplete anyway.
func (m *Machine) Redundant() bool { return m.office == nil && (m.void || m.replica.aligned) }

// KnownEnd returns how far the shard's log is known to reach, by a replica's own log and by the
// commit point that its primary last announced.
func (m *Machine) KnownEnd() uint64 { return max(m.announced, m.log.last().Number) }

// TakesOver reports whether the node has been told to be the primary, or has proposed itself, and the outcome is open.
func (m *Machine) TakesOver() bool {
	return m.office == nil && (m.replica.yielded || m.replica.proposing)
}

// Follower is another member of the shard, as its primary knows it.
type Follower struct {
	Node wire.NodeID
	// Has is the number of the last effect that it is known to have, and Follows says that it gets the entries as they come.
	Has     uint64
	Follows bool
}

// Followers returns the members that the primary hears.
func (m *Machine) Followers() (followers []Follower) {
	if m.office == nil {
		return nil
	}
	for _, f := range m.office.others {
		if f.boot > 0 && !f.silent() {
			followers = append(followers, Follower{f.id, f.has, f.agrees && f.out == nil})
		}
	}
	return followers
}

// trim forgets committed entries, but for the backlog and what members need that are being brought up to date. One that needs too much begins anew.
func (m *Machine) trim() {
	committed := min(m.committed, m.applied.Number)
	needed := committed
	if m.office != nil {
		for _, f := range m.office.others {
			if f.located && !f.silent() {
				needed = min(needed, f.has)
			}
		}
	}
	m.log.trim(needed, m.options.Backlog)
	m.log.trim(committed, max(m.options.Backlog, m.options.Lag)+m.log.largest())
}

// send sends a message that the machine has put together in out.
func (m *Machine) send(to wire.NodeID, message *message) {
	message.epoch = m.shard.Epoch
	m.out = message.append(m.out[:0])
	m.node.Send(to, m.out)
	if max(cap(m.out), cap(m.entries)) > maxKept {
		m.out, m.entries = nil, nil
	}
}

// maxKept bounds the memory for messages that is kept for the next ones: one large value must not be held for ever.
const maxKept = 1 << 20

// propose has a change of the in-sync set decided. Settled is called if nothing else has made the outcome void.
func (m *Machine) propose(primary topology.Copy, inSync []topology.Copy, unclean bool, settled func(decided bool)) bool {
	m.proposal++
	m.spoke = true
	number := m.proposal
	change := topology.Reconfigure{
		Shard: m.shard.ID, Epoch: m.shard.Epoch, Revision: m.shard.Revision, Primary: primary.Node, Since: m.start.Since, InSync: inSync, Unclean: unclean,
	}
	return m.node.Propose(change, func(result topology.Result, err error) {
		if number == m.proposal {
			settled(err == nil)
		}
	}) == nil
}

// copies returns the in-sync set of the configuration.
func (m *Machine) copies() []topology.Copy {
	all := make([]topology.Copy, len(m.shard.InSync))
	for i, id := range m.shard.InSync {
		all[i], _ = m.shard.CopyOf(id)
	}
	return all
}

// self returns this node's copy, as of this start.
func (m *Machine) self() topology.Copy { return topology.Copy{Node: m.start.Self, Boot: m.start.Boot} }

// complete reports whether the data have all acknowledged writes: the node is in sync and has lost
// nothing since it joined the set, or no other member has ever had any data. (R8)
func (m *Machine) complete() bool {
	own, ok := m.shard.CopyOf(m.start.Self)
	return ok && !m.void && (own.Boot >= m.start.Since || len(m.shard.InSync) == 1 && m.shard.Revision == 0)
}
