package facts

import (
	"net/netip"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/consensus"
	"github.com/ember-cluster/ember/core/migration"
	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/topology"
)

// View has the queries of core.Node and core.Inspector, which document them. It cannot step the
// node. The keyspace and the machines that it returns are the node's own, and must only be read.
type View interface {
	ID() topology.NodeID
	Boot() uint64
	BootDurable() bool
	BootRegistered() bool
	Wall() int64
	NextDeadline() time.Duration
	Counters() *core.Counters
	// Check checks the node's entire state, and CheckStep only what is cheap to check.
	Check() error
	CheckStep() error

	// Membership and the configuration.
	State() *topology.State
	Consensus() *consensus.Machine
	Decided() bool
	Idle() bool
	AwaitsProposal() bool
	Joining() bool
	Fenced() bool
	// AwaitsReadmission reports whether the node says that it is restored from a backup and waits
	// for the voters.
	AwaitsReadmission() bool
	Quiet() bool
	Serving() bool
	WhyNotReady() string
	Primary() (bus netip.AddrPort, self bool)
	Info(section string) []command.Field
	Health(topology.NodeID) topology.Health
	Incarnation(topology.NodeID) uint64

	// The data and their log.
	Space() *keyspace.Space
	HeldMemory() int64
	Loading() bool
	LacksKeys() bool
	Outdated() bool
	DataLog() DataLog
	Synced() uint64
	Positions() migration.Positions

	// Replication returns nil if the node does not replicate.
	Replication() Replication
	HoldsLease(now time.Duration) bool
	Withholds() bool
	ServesMisses(slots.Slot) bool

	// Slots and their migration.
	Owned() slots.Set
	Undecided() slots.Set
	Releasing() *slots.Set
	Migration() *migration.Machine
	SlotMigrations() []command.SlotMigration
	MovesKeys() bool
	Imports(slots.Slot) bool
	ReturnsKeys(slots.Slot) bool
	Doubts(slots.Slot) bool
	Sends(slot slots.Slot, key []byte) bool
	// HasSent is that of migration.Machine.
	HasSent(key []byte) bool
	Blocks(slot slots.Slot, key []byte, writes bool) bool

	// Clients.
	ScriptSuspended() bool
	ScriptRuns() bool
	HoldsMessages() bool
	HoldsWrites() bool
	WhyNoWrites() string
	WaitsForKeys(client core.ClientID, ordinal uint64) bool
	Delays(core.ClientID) bool
}

// Replication has the queries of replication.Machine.
type Replication interface {
	Shard() *topology.Shard
	PrimaryTerm() uint64
	Epoch() uint64
	Applied() replication.Position
	End() replication.Position
	Passed(replication.Position) bool
	Committed() uint64
	Incomplete() bool
	Serves() bool
	Readable() bool
	NeedsAcks() bool
	TakesOver() bool
	Status() replication.Status
}

// DataLog has the queries of datalog.Log: what the node believes about its data log.
type DataLog interface {
	IsOpen() bool
	Last() uint64
	LastPersisted() uint64
	LastWrite(key []byte) uint64
	Whole() (position uint64, ok bool)
	Written() uint64
	Committed() uint64
	Repairing() bool
}

// Driver is what the process around a node knows.
type Driver interface {
	// Stopping reports whether a clean shutdown has begun.
	Stopping() bool
	// MayBeDeparting reports whether the node may still be handing over for a SHUTDOWN.
	MayBeDeparting() bool
	// KnowsAddress reports whether the node has the current address of the one with an index.
	KnowsAddress(other int) bool
	// Loads reports whether the node has yet to get some of its recovered records.
	Loads() bool
	// Fsync returns the node's current appendfsync, or FsyncOff, or "" if it can have no data log.
	Fsync() string
	// SavesDumps reports whether the node's keys survive a restart in a dump.
	SavesDumps() bool
	// LogFailed reports whether a log has failed and has not been reopened.
	LogFailed(core.LogID) bool
	// LastRecord returns the position of the last record in an open log's files.
	LastRecord(core.LogID) uint64
	DataFiles() DataFiles
	// DataLogSize returns the size of the open data log's files in bytes.
	DataLogSize() int64
	// Closes reports whether the node has closed a bus stream whose input still reaches it.
	Closes(core.StreamID) bool
	// Route returns the address of the host that an announced address leads to.
	Route(netip.AddrPort) netip.Addr
}

// FsyncOff stands for appendonly no among the values of appendfsync.
const FsyncOff = "off"

// DataFiles is what a driver knows about its data log.
type DataFiles struct {
	// Asked is the last record that the node appended, and Persisted the last one reported to it as
	// persisted.
	Asked, Persisted uint64
	// PowerLosses is the host's count of power losses when the boot began.
	PowerLosses int
	// Open is set once this boot has opened the log.
	Open bool
	// Rejected is set if the failed log has rejected a record.
	Rejected bool
}

// ViewOf returns the view of a node.
func ViewOf(node *core.Node) View { return &view{node, core.Inspect(node)} }

type view struct {
	*core.Node
	core.Inspector
}

func (v *view) Check() error     { return v.Node.Check() }
func (v *view) CheckStep() error { return v.Inspector.Check() }

func (v *view) AwaitsReadmission() bool {
	return strings.Contains(v.Node.View().FailReason, "restored from a backup")
}

func (v *view) HasSent(key []byte) bool { return v.Migration().HasSent(key) }

func (v *view) DataLog() DataLog { return v.Node.DataLog() }

func (v *view) Replication() Replication {
	if machine := v.Node.Replication(); machine != nil {
		return machine
	}
	return nil
}
