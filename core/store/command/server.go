package command

import (
	"cmp"
	"net/netip"

	"github.com/ember-cluster/ember/core/internal/slotload"
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/store/session"
	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/core/topology"
)

// Version is the Redis version that an RDB file names as its writer. The setting redis-version
// determines what HELLO and INFO report.
const Version = "7.2.11"

// version returns the Redis version that clients see.
func (c *Context) version() string {
	return cmp.Or(c.Settings.RedisVersion, settings.DefaultRedisVersion)
}

// Server is everything that commands need from the node that runs them. A program that runs only
// some commands, such as the replay of an AOF, embeds a nil Server and defines the methods that
// those commands call.
type Server interface {
	// View returns the cluster as this node presents it to clients.
	View() *topology.View
	// Apply applies a mutation. The mutation and its bytes are valid only during the call.
	Apply(mutation *keyspace.Mutation)
	// Propose proposes a configuration change, and replies to the client now or once the change is
	// committed.
	Propose(ctx *Context, change topology.Command)
	// Meet joins this node's cluster and that of the node at an address, and replies to the client.
	Meet(ctx *Context, host netip.Addr, port, busPort uint16)
	// Import records that this node's shard intends to import a slot from source. A zero source
	// cancels that.
	Import(slot slots.Slot, source topology.ShardID)
	// Assign gives an owned slot to another shard if its owner has no keys in it, and replies to
	// the client.
	Assign(ctx *Context, slot slots.Slot, target topology.ShardID)
	// Stabilize ends a slot's migration without a change of owner if the target has no keys in it,
	// and replies to the client.
	Stabilize(ctx *Context, slot slots.Slot)
	// ResetCluster makes the node a single-node cluster, with a new ID if hard is set, and replies
	// to the client.
	ResetCluster(ctx *Context, hard bool)
	// AppendInfo appends the node's fields for an INFO section (see infoSections). The INFO command
	// itself adds those that it can compute, such as the version and the key counts.
	AppendInfo(fields []Field, section string) []Field
	// Memory returns the node's memory usage.
	Memory() MemoryReport
	// Parameters returns what CONFIG GET shows, sorted by name.
	Parameters() []settings.Parameter
	// Random returns the node's source of randomness.
	Random() *random.Stream
	// Block blocks the client. The node retries the command when a key may be ready, and replies
	// null on timeout. Keys and Args are valid only during the call.
	Block(wait Wait)
	// Unblock wakes a client as if it had timed out, or with an error if failed is set. It reports
	// whether the client was blocked.
	Unblock(s *session.Session, failed bool) bool
	// HideExpired is called when the command's reply depends on treating everything with an expiry
	// time before wall as expired. wall is at most the command's Wall. The node keeps those keys
	// and fields from coming back.
	HideExpired(wall int64)
	// MigrateKeys moves keys to another server and replies to the client.
	MigrateKeys(ctx *Context, m *KeyMigration)
	// SlotMigrations returns the migrations from and to this node, newest first.
	SlotMigrations() []SlotMigration
	// CancelSlotMigrations cancels all uncommitted migrations from this node, and then replies to
	// the client. It reports false if there are none.
	CancelSlotMigrations() bool
	// CancelTasks cancels the named uncommitted migration from or to this node, or all if name is
	// empty, and then replies with their number. It reports false if there are none.
	CancelTasks(name string) bool
	// Disclaim records other shards' slots that the transaction has deleted with DELSLOTS. An
	// ADDSLOTS in the same transaction then takes them over with their keys.
	Disclaim(set slots.Set)
	// Disclaimed returns the slots that Disclaim has recorded.
	Disclaimed() slots.Set
	// TakeSlots migrates slots to this node, and replies to the client when that succeeds or fails.
	TakeSlots(set slots.Set)
	// PurgeMemory returns memory to the operating system in the background.
	PurgeMemory()
	// CountFunctions counts the libraries and their functions.
	CountFunctions() (libraries, functions int)
	// DropShared returns shared settings to each member's own value, and replies to the client.
	DropShared(ctx *Context, names []string)
	// MustHideExpired reports whether the running command must hide expired keys and fields instead
	// of deleting them, as on a replica or during CLIENT PAUSE.
	MustHideExpired() bool
	// ReplaysAOF reports whether the commands come from an AOF of Redis or Valkey. Such a command
	// has already succeeded there, and may have a form that a client must not send. Package
	// internal/server/aof lists the differences.
	ReplaysAOF() bool
	// Share takes over a command that changes users or settings for all members, and reports
	// whether it has.
	Share(ctx *Context) bool
	// SlotLoads returns the time and the traffic of the commands on each slot.
	SlotLoads() *slotload.Meter
	// SlotLocksChanged is called after a command has locked or unlocked slots.
	SlotLocksChanged()
	// SlotsAssigned reports whether the configuration assigns any slot.
	SlotsAssigned() bool
	// HasRoom reports whether the process has memory for that many more bytes.
	HasRoom(bytes int) bool
	// AttachBulk writes a bulk string that never changes to Context.Unmuted, without copying it.
	AttachBulk(text []byte)
	// BeforeFlush is called before FLUSHALL, which fails if it returns an error.
	BeforeFlush() error
	// BeforeUndeclaredRead is called before a command reads function libraries, or keys that are
	// not among its arguments, so that its reply waits for all writes.
	BeforeUndeclaredRead()
	// AwaitFailover replies to the running command when the failover that it has begun is complete
	// or has failed.
	AwaitFailover()
	// AbortStop cancels a shutdown that waits.
	AbortStop() error

	Scripts
	Functions
	Debugger
	AccessKeeper
	Persistence
	Replicator
	Connections
}

// Field is one line of INFO.
type Field struct{ Name, Value string }
