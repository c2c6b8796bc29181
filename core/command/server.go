package command

import (
	"cmp"
	"net/netip"

	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/settings"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
)

// Version is the Redis version that an RDB file names as its writer. The setting redis-version
// determines what HELLO and INFO report.
const Version = "7.2.11"

// version returns the Redis version that clients see.
func (c *Context) version() string {
	return cmp.Or(c.Settings.RedisVersion, settings.DefaultRedisVersion)
}

// Server is the least that a program must provide to run commands. It may also implement Blocker,
// Debugger, ExpiryHider, Functions, KeyMigrator, Migrator, Purger, Scripts and SlotTaker.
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
	// Info returns the node's fields for an INFO section (see infoSections). The INFO command
	// itself adds those that it can compute, such as the version and the key counts.
	Info(section string) []Field
	// Memory returns the node's memory usage.
	Memory() MemoryReport
	// Parameters returns what CONFIG GET shows, sorted by name.
	Parameters() []settings.Parameter
	// Random returns the node's source of randomness.
	Random() *random.Stream
	AccessKeeper
	Persistence
	Replicator
	Connections
}

// Field is one line of INFO.
type Field struct{ Name, Value string }
