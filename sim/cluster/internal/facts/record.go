package facts

import (
	"cmp"
	"net/netip"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim/cluster/internal/model"
	"github.com/ember-cluster/ember/sim/internal/spec"
)

// This file records what a node does for its clients: when it executes each command, which
// mutations that makes, and where they lie in its shard's log.

// Connection records what a node did with the commands of one connection, by ordinal from 1.
type Connection struct {
	// Name is unique in the run, and To is the node's client port.
	Name string
	To   netip.AddrPort
	// By is the boot that executed the commands, or nil if none has.
	By       *Node
	Commands []Command
	// Snapshotting makes the node add an element to Snapshots for each command.
	Snapshotting bool
	Snapshots    []Snapshot
	// Database is the one that the snapshots describe.
	Database int
	// ForBackup is set if the client asks for a Backup.
	ForBackup bool
}

// Command records the execution of one command.
type Command struct {
	// Executed is the instant of the last execution, or 0, and Wall the node's wall clock then.
	Executed time.Duration
	Wall     int64
	// BlockedAt and BlockedWall describe the previous execution of a blocking command, if the node
	// could not show it its keys at the last one; see whyKeysAreHidden.
	BlockedAt   time.Duration
	BlockedWall int64
	// Effective is set if the command changed data. Effect is then the offset of its last mutation.
	Effective bool
	// Unfinished is set while the command is suspended in a script. If its node ends meanwhile, it
	// must have had no effect.
	Unfinished bool
	Effect     uint32
}

// Snapshot is a node's state when it executed a command.
type Snapshot struct {
	Ordinal uint64
	By      *Node
	// Before and After are the ledger's length before and after the command's own mutations.
	Before, After int
	Wall          int64
	// Hidden has the slots whose keys clients must not see. HandedOver has those in which a
	// migration may be handing keys over, which then do not expire. Each is nil if it is empty.
	Hidden, HandedOver *slots.Set
	// Database is the slot of Connection.Database, or 0 in cluster mode.
	Database slots.Slot
	// Notifies is set if the node publishes keyspace notifications.
	Notifies bool
}

// Command returns the record of a command, which is zero if no node has executed it.
func (c *Connection) Command(ordinal uint64) Command {
	if c == nil || ordinal == 0 || uint64(len(c.Commands)) < ordinal {
		return Command{}
	}
	return c.Commands[ordinal-1]
}

// Record returns the record of a command for a change.
func (c *Connection) Record(ordinal uint64) *Command {
	if c.Commands == nil {
		c.Commands = make([]Command, 0, 16)
	}
	for uint64(len(c.Commands)) < ordinal {
		c.Commands = append(c.Commands, Command{})
	}
	return &c.Commands[ordinal-1]
}

// Snapshot returns the snapshot for a command, or nil.
func (c *Connection) Snapshot(ordinal uint64) *Snapshot {
	at, found := slices.BinarySearchFunc(c.Snapshots, ordinal,
		func(s Snapshot, ordinal uint64) int { return cmp.Compare(s.Ordinal, ordinal) })
	if !found {
		return nil
	}
	return &c.Snapshots[at]
}

// Instant returns a timestamp for an execution: at least now, and later than all earlier ones. The
// commands of a batch execute at the same virtual time, so this preserves their order. It leaves a
// nanosecond free for a revert. The added nanoseconds are less than any reply takes.
func (r *Run) Instant() time.Duration {
	r.instant = max(r.Now(), r.instant+2)
	return r.instant
}

// ExpiryWall returns the wall time by which the node must decide expiry. That is its host's, unless
// the node holds its clock: during a script, and to keep expired keys from coming back.
func (n *Node) ExpiryWall() int64 {
	n.Run.HighestWall = max(n.Run.HighestWall, n.Host.Wall())
	if n.ScriptSuspended() {
		return n.Wall()
	}
	return min(max(n.Wall(), n.Host.Wall()), n.Run.HighestWall)
}

// Execute records a command that the node is about to execute. The connection may be nil.
func (n *Node) Execute(client core.ClientID, ordinal uint64, conn *Connection) {
	e := &n.execution
	*e = Execution{Client: client, Ordinal: ordinal, Connection: conn}
	n.Executes.Emit(e)
	e.At = n.Run.Instant()
	e.Wall = n.ExpiryWall()
	if !n.ScriptSuspended() {
		n.recordSuspension()
		n.latest = *e
		n.latestFrom = n.Ledger.Len()
	}
	if conn != nil {
		n.recordCommand(e)
	}
	n.Executed.Emit(e)
}

func (n *Node) recordCommand(e *Execution) {
	did := e.Connection.Record(e.Ordinal)
	e.Blocked = did.Executed > 0
	did.BlockedAt = 0
	if e.Blocked && n.ExcusesUnder(spec.BlockedClient, n.whyKeysAreHidden()) {
		did.BlockedAt = did.Executed
		did.BlockedWall = did.Wall
	}
	did.Executed = e.At
	did.Wall = e.Wall
	if !e.Connection.Snapshotting {
		return
	}
	handedOver := n.Migration().Frozen.Union(n.Migration().HeldKeys)
	for _, open := range n.State().OpenSlots() {
		if n.ReturnsKeys(open.Slot) {
			handedOver.Add(open.Slot)
		}
	}
	snapshot := Snapshot{
		Ordinal: e.Ordinal, By: n, Before: n.Ledger.Len(), After: n.Ledger.Len(), Wall: n.Wall(),
		Hidden: unlessEmpty(n.Space().Hidden()), HandedOver: unlessEmpty(handedOver), Notifies: n.Settings.KeyspaceEvents.Enabled(),
	}
	if n.Run.Databases > 0 {
		snapshot.Database = n.Space().DatabaseSlot(e.Connection.Database)
	}
	e.Connection.Snapshots = append(e.Connection.Snapshots, snapshot)
}

// whyKeysAreHidden returns why the node may not show its keys to a blocked client now, or 0.
func (n *Node) whyKeysAreHidden() spec.Condition {
	awaitsTarget := !n.Migration().Frozen.Empty()
	return cmp.Or(spec.ScriptRuns.If(n.ScriptSuspended()), spec.NoLease.If(!n.MayExecute()), spec.AwaitsTarget.If(awaitsTarget))
}

func unlessEmpty(set slots.Set) *slots.Set {
	if set.Empty() {
		return nil
	}
	return new(set)
}

// recordSuspension records whether the latest command has yet to finish.
func (n *Node) recordSuspension() {
	if conn := n.latest.Connection; conn != nil {
		conn.Record(n.latest.Ordinal).Unfinished = n.ScriptSuspended()
	}
}

// Apply records a mutation that the node is about to make, for a command on a connection that may
// be nil. The ordinal is 0 if the node makes it on its own.
func (n *Node) Apply(client core.ClientID, ordinal uint64, conn *Connection, mutation *keyspace.Mutation) {
	m := &n.mutation
	*m = Mutation{Mutation: mutation, Client: client, Ordinal: ordinal}
	n.Applies.Emit(m)
	n.beforeMutation()
	if mutation.Kind == keyspace.FlushAll {
		n.Ledger.addMetadata(mutation)
	}
	switch {
	// The checks judge a published value like any other: it must be a version that a command wrote.
	case mutation.Kind == keyspace.Publish:
		n.Ledger.publish(mutation, func(part *keyspace.Mutation) { n.record(&Mutation{Mutation: part}) })
	case ordinal == 0:
		n.record(m)
	default:
		m.At = n.latest.At
		n.record(m)
		n.recordEffect(m, conn)
	}
}

// ApplyMetadata records a mutation of no key that the node is about to make.
func (n *Node) ApplyMetadata(mutation *keyspace.Mutation) {
	n.AppliesMetadata.Emit(mutation)
	n.beforeMutation()
	n.Ledger.addMetadata(mutation)
}

func (n *Node) beforeMutation() {
	if n.Ledger.keyless == nil {
		n.Ledger.beginMetadata(n.Space())
	}
	if repl := n.Replication(); repl != nil && repl.End() != n.Entries.end {
		n.recordEntry() // earlier mutations were replicated in the middle of the step
	}
}

func (n *Node) record(m *Mutation) {
	m.From = n.Ledger.Len()
	n.Ledger.Add(m.Mutation)
	n.Recorded.Emit(m)
}

// recordEffect records that a mutation is the effect of its command.
func (n *Node) recordEffect(m *Mutation, conn *Connection) {
	if n.ScriptSuspended() { // the script's client may have disconnected, and its ID been reused
		conn = n.latest.Connection
	}
	// CLUSTER RESET drops a replica's data.
	if conn == nil || n.IsReplica() || model.IsConsumerActivity(m.Mutation) {
		return
	}
	did := conn.Record(m.Ordinal)
	// A blocking command may have deleted an expired key before it blocked.
	if did.Effective && int(did.Effect) >= n.latestFrom {
		n.Continued.Emit(int(did.Effect))
	}
	did.Effective = true
	did.Effect = uint32(m.From)
	if conn.Snapshotting {
		conn.Snapshots[len(conn.Snapshots)-1].After = n.Ledger.Len()
	}
}

// ShardEpoch names an epoch of a shard, which belongs to one boot of one node.
type ShardEpoch struct {
	Shard topology.ShardID
	Epoch uint64
}

// Entries maps the mutations of a primary to positions in its shard's log.
type Entries struct {
	All []Entry
	// epoch is the node's latest as the primary, and end the end of the log when it was recorded.
	epoch ShardEpoch
	end   replication.Position
}

// Entry is the log position of the mutations between the previous entry and the offset Until.
type Entry struct {
	Until int
	Shard topology.ShardID
	At    replication.Position
	// Metadata are those of the node at that position.
	Metadata *Metadata
}

// recordEntry records the log position of the mutations since the last call.
func (n *Node) recordEntry() {
	repl, e := n.Replication(), &n.Entries
	// The node's epoch may have ended in the step that wrote its last entry.
	if epoch := e.epoch.Epoch; epoch > 0 && epoch != repl.Epoch() {
		for _, last := range []replication.Position{repl.Status().Origin, repl.Applied()} {
			if last.Epoch == epoch {
				e.add(n.Ledger, last)
			}
		}
	}
	e.end = repl.End()
	if repl.Epoch() == 0 {
		return
	}
	if epoch := (ShardEpoch{repl.Shard().ID, repl.Epoch()}); epoch != e.epoch {
		e.epoch = epoch
		n.EpochBegins.Emit(epoch)
	}
	e.add(n.Ledger, e.end)
}

// add records that the log ends at a position with what the ledger has now, unless that position is
// known.
func (e *Entries) add(ledger *Ledger, at replication.Position) {
	if last := len(e.All) - 1; last < 0 || e.All[last].Shard != e.epoch.Shard || Precedes(e.All[last].At, at) {
		e.All = append(e.All, Entry{ledger.Len(), e.epoch.Shard, at, ledger.metadata})
	}
}

// Reaching returns the first entry that ends at a position of this boot or after it.
func (e *Entries) Reaching(shard topology.ShardID, at replication.Position) (first Entry, found bool) {
	for _, entry := range slices.Backward(e.All) { // a replica is seldom far behind
		if entry.Shard != shard || entry.At.Epoch != at.Epoch {
			continue
		}
		if entry.At.Number < at.Number {
			break
		}
		first = entry
		found = true
	}
	return first, found
}
