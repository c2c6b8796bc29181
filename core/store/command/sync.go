package command

import (
	"fmt"
	"strings"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/session"
	"github.com/ember-cluster/ember/core/topology"
)

// Ember's replicas do not use Redis's replication protocol. Tools such as redis-cli --rdb use its
// first steps to fetch a snapshot, and only that is supported:
//
//	REPLCONF capa eof ─► REPLCONF rdb-only 1 ─► SYNC ─► $EOF:<mark> │ RDB file │ <mark>
//
// A SYNC without any REPLCONF, as from redis-cli --cluster backup, gets the same reply. The options
// slots and open-slot are Ember's own, for backups of a cluster (core/export_slots.go).
var syncSpecs = []*Spec{
	{
		Name: "replconf", Arity: -1, Flags: Admin | NoScript | Loading | Stale | AllowBusy,
		Group: "server", Since: "3.0.0", Summary: "Sets the options for SYNC.", Complexity: "O(1)", Internal: true,
		Run: configureSync,
	},
	{
		Name: "sync", Arity: 1, Flags: Admin | NoScript | NoAsyncLoading | NoMulti,
		Group: "server", Since: "1.0.0", Summary: "Sends a snapshot of all keys as an RDB file.", Complexity: "O(N) in the number of keys",
		Run: syncKeys,
	},
	{
		Name: "psync", Arity: -3, Flags: Admin | NoScript | NoAsyncLoading | NoMulti,
		Group: "server", Since: "2.8.0", Summary: "Like SYNC.", Complexity: "O(N) in the number of keys",
		Arguments: []Argument{{Name: "replicationid", Type: StringArgument}, {Name: "offset", Type: IntegerArgument}},
		Run:       syncKeys,
	},
	replicaOfSpec("replicaof", "5.0.0"), replicaOfSpec("slaveof", "1.0.0"),
}

const (
	errReplicaOf           Error = "ERR REPLICAOF not allowed in cluster mode."
	errReplicaOfStandalone Error = "ERR Only REPLICAOF NO ONE is supported: start a new node with replicaof, or send it CLUSTER MEET"
	errReplicaOfInMulti    Error = "ERR The primary is not flagged as failed, so send REPLICAOF NO ONE outside a transaction"
)

// replicaOfSpec returns REPLICAOF or its alias.
func replicaOfSpec(name, since string) *Spec {
	return &Spec{
		Name: name, Arity: 3, Flags: Admin | NoScript | Stale | NoAsyncLoading,
		Group: "server", Since: since, Summary: "With NO ONE, makes this node the primary in standalone mode.", Complexity: "O(1)",
		Arguments: []Argument{{Name: "host", Type: StringArgument}, {Name: "port", Type: IntegerArgument}},
		Run:       replicaOf,
	}
}

// replicaOf runs REPLICAOF NO ONE. Redis would detach the replica and leave the primary as it is.
// Here the old primary becomes a replica, so the command replaces only one that has failed.
func replicaOf(c *Context) {
	view := c.Server.View()
	own, _ := view.State.ShardOf(view.Self)
	switch {
	case !c.standalone():
		c.fail(errReplicaOf)
	case !isWord(c.Args[1], "no") || !isWord(c.Args[2], "one"):
		c.fail(errReplicaOfStandalone)
	case view.State.AssignedSlots() == 0: // the node may be about to become a replica
		c.fail(ErrLoading)
	case own.Primary == view.Self:
		_ = c.Server.FailOver(Forced) // it keeps a standby from handing back
		c.ok()
	case c.InTransaction && view.Health(own.Primary) != topology.Failed: // it cannot wait for the outcome
		c.fail(errReplicaOfInMulti)
	default:
		failOver(c, Replacement)
	}
}

const (
	errNoReplicas Error = "ERR Redis replication is not supported. To fetch a snapshot, send REPLCONF capa eof and REPLCONF rdb-only 1 first, " +
		"as redis-cli --rdb does"
	errSyncFilter Error = "ERR Unsupported rdb-filter-only option"
	errSyncSlots  Error = "ERR Invalid or out of range slot"
)

// configureSync implements REPLCONF. It accepts and ignores the options with which replicas
// describe themselves.
func configureSync(c *Context) {
	if len(c.Args)%2 == 0 {
		c.fail(errSyntax)
		return
	}
	s := &c.Session.Sync
	for i := 1; i < len(c.Args); i += 2 {
		name, value := c.Args[i], c.Args[i+1]
		switch {
		case isWord(name, "capa"):
			s.UntilMark = s.UntilMark || isWord(value, "eof")
		case isWord(name, "rdb-only"):
			number, ok := c.integer(value)
			if !ok {
				return
			}
			s.FileOnly = number == 1
		case isWord(name, "rdb-filter-only"):
			if s.WithoutKeys = isWord(value, "functions"); !s.WithoutKeys && len(value) > 0 {
				c.fail(errSyncFilter)
				return
			}
		case isWord(name, "slots"), isWord(name, "open-slot"):
			set, err := slots.ParseSet(string(value))
			if err != nil || set.Empty() || isWord(name, "open-slot") && set.Len() > 1 {
				c.fail(errSyncSlots)
				return
			}
			s.Slots, s.OpenSlot = set.String(), isWord(name, "open-slot")
		case isWord(name, "listening-port"):
			s.Replica = true
		case isWord(name, "ack"):
			return // ACK has no reply
		case isWord(name, "ip-address"), isWord(name, "version"), isWord(name, "getack"):
		default:
			c.fail(Error(fmt.Sprintf("ERR Unrecognized REPLCONF option: %s", name)))
			return
		}
	}
	c.ok()
}

func syncKeys(c *Context) {
	// A replica would take the end of the connection for an outage, and sync again forever.
	s := &c.Session.Sync
	if bare := len(c.Args) == 1 && *s == (session.SyncOptions{}); !bare && (!s.FileOnly || !s.UntilMark) {
		c.fail(errNoReplicas)
		return
	}
	if len(c.Args) > 1 { // PSYNC
		c.Reply.Simple("FULLRESYNC " + strings.Repeat("0", 40) + " 0")
	}
	c.Server.Export(c)
}
