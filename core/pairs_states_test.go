package core

import (
	"slices"
	"strconv"
	"strings"
)

// A pairState is a state of a node, or of a client, that can change what a command does.
//
// The cluster has three nodes. n1 gets the commands, and begins as the primary of all slots but 6.
// n2 is its replica, and n3 has slot 6. The keys of the commands are in slot 5.
//
// The lines are those of data-driven tests, separated by semicolons or newlines. None
// of those that begin a state may fail. $primary is the primary of n1's shard, $replica its other
// member, and $keys are the keys of all commands.
type pairState struct {
	name string
	// early runs before the keys are written, and begin afterwards.
	early, begin string
	// holds is a condition that is true in the state. The test checks it before each command.
	holds string
	// end runs after the commands.
	end string

	// before are commands that the client sends ahead of each, in the same packet.
	before string
	// nest returns the commands that stand for one.
	nest func(c *pairCase, commands [][]string) [][]string
	// beginEarly and beginClients connect other clients, before and after the keys are written.
	beginEarly, beginClients func(r *pairRun)

	// refuses are the beginnings of the errors that a command may get in the state, and refusesWrites
	// those that only a write may get.
	refuses, refusesWrites []string
	// forbids says what must not happen while the state holds.
	forbids prohibition
	// undelivered is set if the state would end once the nodes' messages are delivered.
	undelivered bool
	// evictsAll is set if one command leaves no key for the next.
	evictsAll bool

	// Two states of one family cannot hold together. excludes names the other families and states
	// with which this one cannot be built.
	family, excludes string
}

// A prohibition is what a state keeps from the commands that name keys. Each includes those before it.
type prohibition int

const (
	// noAcknowledgement lets a write change data, but withholds its reply.
	noAcknowledgement prohibition = iota + 1
	// noWrites refuses or holds writes.
	noWrites
	// noAccess refuses or holds reads too.
	noAccess
)

func (s *pairState) combinesWith(other *pairState) bool {
	excludes := func(s, other *pairState) bool {
		names := strings.Fields(s.family + " " + s.excludes)
		return slices.Contains(names, other.family) || slices.Contains(names, other.name)
	}
	return s == other || (!excludes(s, other) && !excludes(other, s))
}

var (
	moved     = []string{"MOVED"}
	asked     = []string{"ASK", "TRYAGAIN", "MOVED"}
	down      = []string{"CLUSTERDOWN"}
	noMemory  = []string{"OOM"}
	atReplica = []string{"MOVED", "READONLY"}
	deposed   = []string{"MOVED", "READONLY", "CLUSTERDOWN"}
)

// pairStates has the states in the order in which they begin. They end in the opposite order. Those
// that need time or messages therefore come before those that would not outlast them.
var pairStates = []*pairState{
	// What survives a restart and a change of role.
	{
		name: "importing", family: "slot",
		refuses: asked,
		before:  "ASKING",
		early: `n1 CLUSTER MIGRATESLOTS SLOTSRANGE 5 5 NODE n3; wait until all.owner(5) is n3; pass 200ms
			n1 CLUSTER SETSLOT 5 IMPORTING n3; n3 CLUSTER SETSLOT 5 MIGRATING n1`,
		holds: "n1.open(5)",
		end:   "$primary CLUSTER SETSLOT 5 NODE $primary",
	},
	{
		name: "awaiting-keys", family: "slot",
		refuses: asked,
		before:  "ASKING",
		begin: `n1 CLUSTER MIGRATESLOTS SLOTSRANGE 5 5 NODE n3; wait until all.owner(5) is n3; pass 200ms
			n1 CLUSTER SETSLOT 5 IMPORTING n3; n3 CLUSTER SETSLOT 5 MIGRATING n1`,
		holds: "n1.open(5)",
		end:   `await n3 MIGRATE $primary "" 0 1000 KEYS $keys; $primary CLUSTER SETSLOT 5 NODE $primary`,
	},
	{
		name: "keys-sent", family: "slot",
		refuses: asked,
		begin:   `n3 CLUSTER SETSLOT 5 IMPORTING n1; n1 CLUSTER SETSLOT 5 MIGRATING n3; await n1 MIGRATE n3 "" 0 1000 KEYS $keys`,
		holds:   "n1.open(5)",
		end:     "n3 CLUSTER SETSLOT 5 NODE n3; $primary CLUSTER SETSLOT 5 NODE n3",
	},
	{
		name: "migrating", family: "slot",
		refuses: asked,
		begin:   "n3 CLUSTER SETSLOT 5 IMPORTING n1; n1 CLUSTER SETSLOT 5 MIGRATING n3",
		holds:   "n1.open(5)",
		end:     `await $primary MIGRATE n3 "" 0 1000 KEYS $keys; n3 CLUSTER SETSLOT 5 NODE n3`,
	},
	{
		name: "locked", family: "slot",
		refuses: down,
		begin:   "n1 CLUSTER LOCKSLOTSRANGE 5 5",
		holds:   "n1.locked(5)",
		end:     "$primary CLUSTER UNLOCKSLOTSRANGE 5 5",
	},
	{
		name:    "cluster-down",
		forbids: noAccess, refuses: down,
		begin: "n1 CLUSTER DELSLOTS 7",
		holds: "not n1.serving",
		end:   "$primary CLUSTER ADDSLOTS 7",
	},

	// The role.
	{
		name: "replica", family: "role",
		forbids: noWrites, refuses: atReplica,
		before: "READONLY",
		begin:  "await n2 CLUSTER FAILOVER; wait until n1.in-sync is n1,n2; pass 300ms",
		holds:  "n1.primary is n2",
	},
	{
		name: "loading", family: "role",
		excludes: "rewriting full-disk failed-disk snapshot frozen copying keys-in-transit script-suspended hidden-keys locked",
		forbids:  noAccess, refuses: []string{"LOADING", "MOVED", "CLUSTERDOWN"},
		begin: "kill n1 loading; pass 100ms",
		holds: "n1.status has Loading:true",
		end:   "load n1",
	},

	// Settings, and other clients.
	{
		name: "quorum-reads", excludes: "role",
		begin: "n1,n2 CONFIG SET read-consistency quorum",
		holds: "n1.status has QuorumReads:true",
	},
	{name: "slot-statistics", begin: "n1 CONFIG SET cluster-slot-stats-enabled yes"},
	{name: "monitored", begin: "n1:monitor MONITOR"},
	{name: "blocked-clients", beginEarly: (*pairRun).blockOnOtherTypes, beginClients: (*pairRun).blockOnOwnTypes},
	{name: "watched", beginClients: (*pairRun).watchKeys},
	{name: "tracked", beginClients: listen("HELLO 3, CLIENT TRACKING ON", "EXISTS")},
	{name: "broadcast", beginClients: listen("HELLO 3, CLIENT TRACKING ON BCAST", "")},
	{name: "notifications", beginClients: listen("CONFIG SET notify-keyspace-events KA, PSUBSCRIBE *", "")},

	// The client.
	{name: "in-script", nest: inScript, refuses: []string{"ERR Script attempted", "ERR This Redis command is not allowed"}},
	{name: "in-transaction", nest: inTransaction, refuses: []string{"ERR Command not allowed inside"}},

	// Migrations whose other end is cut off.
	{
		name: "hidden-keys", family: "transfer", excludes: "importing awaiting-keys keys-sent migrating",
		early: "repeat 100: send n3 MSET {6}hidden$i.a 1 {6}hidden$i.b 1 {6}hidden$i.c 1; deliver",
		begin: "send n3:mover CLUSTER MIGRATESLOTS SLOTSRANGE 6 6 NODE $primary; cut n3 once n1.keys(6) is 300",
		holds: "n1.hidden(6)",
		end:   "heal n3",
	},
	{
		name: "copying", family: "transfer", excludes: "slot",
		refuses: moved,
		begin:   "send $primary:mover CLUSTER MIGRATESLOTS SLOTSRANGE 5 5 NODE n3; cut n3 once n1.migrations is 1",
		holds:   "n1.migrations is 1",
		end:     "heal n3",
	},
	{
		name: "frozen", family: "transfer", excludes: "slot",
		forbids: noAccess, refuses: moved,
		begin: "send $primary:mover CLUSTER MIGRATESLOTS SLOTSRANGE 5 5 NODE n3; cut n3 once $primary.frozen(5)",
		holds: "$primary.frozen(5)",
		end:   "heal n3",
	},
	{
		name: "keys-in-transit", family: "transfer", excludes: "slot cluster-down",
		refuses: asked,
		begin: `n3 CLUSTER SETSLOT 5 IMPORTING $primary; $primary SET {5}sent 1; $primary CLUSTER SETSLOT 5 MIGRATING n3
			send $primary:mover MIGRATE n3 "" 0 60000 KEYS {5}sent $keys; cut n3 once $primary.sends-keys(5)`,
		holds: "$primary.sends-keys(5)",
		end:   `heal n3; pass 100ms; await $primary MIGRATE n3 "" 0 1000 KEYS {5}sent $keys; n3 CLUSTER SETSLOT 5 NODE n3`,
	},
	{
		name:  "snapshot",
		early: "n1 SET large x*100000",
		begin: "n1:backup REPLCONF capa eof, REPLCONF rdb-only 1, SYNC",
		holds: "n1.snapshots is 1",
		end:   "close n1:backup",
	},

	// The replica and the lease.
	{
		name: "too-few-replicas", excludes: "role full-sync handing-over",
		forbids: noWrites, refusesWrites: []string{"NOREPLICAS"},
		begin: "n1 CONFIG SET min-replicas-to-write 2",
		holds: "n1.status has BelowMinInSync:true",
		end:   "n1 CONFIG SET min-replicas-to-write 0",
	},
	{
		name: "full-sync", family: "replicas", excludes: "loading cluster-down transfer",
		refuses: []string{"MOVED", "LOADING"},
		begin: `$primary CONFIG SET repl-backlog-size 1kb; cut $replica; pass 1500ms
			repeat 5: $primary SET page$i x*1000; $primary BGREWRITEAOF; wait until not $primary.rewriting
			heal $replica; cut $replica once $replica.in-full-sync`,
		holds: "$replica.in-full-sync",
		end:   "heal n1,n2",
	},
	{
		name: "no-lease", family: "replicas", excludes: "role",
		forbids: noAccess, refuses: deposed,
		begin: "cut n1; wait until n1.status has LeaseLost:true",
		holds: "n1.status has LeaseLost:true LeaseTimedOut:false",
		end:   "heal n1",
	},
	{
		name: "lease-timed-out", family: "replicas", excludes: "role",
		forbids: noAccess, refuses: deposed,
		begin: "cut n1; pass 6s; wait until n1.status has LeaseTimedOut:true",
		holds: "n1.status has LeaseTimedOut:true",
		end:   "heal n1",
	},
	{
		name: "silent-replica", family: "replicas", excludes: "role",
		forbids: noAcknowledgement,
		begin:   "cut n2",
		end:     "heal n2",
	},

	// The disk.
	{
		name: "failed-disk", family: "disk",
		forbids: noWrites, refuses: []string{"MISCONF", "CLUSTERDOWN", "MOVED"},
		begin: "fail $replica data-log; deliver; fail $primary data-log; deliver",
		holds: "n1.status has LogFailed:true",
		end:   "reopen n1 data-log; reopen n2 data-log",
	},
	{
		name: "full-disk", family: "disk",
		refuses: moved, refusesWrites: []string{"MISCONF"},
		begin: "free-disk n1,n2 1000000000; free-disk $replica 1000; deliver; free-disk $primary 1000; deliver",
		holds: "n1.status has ReserveReached:true",
		end:   "free-disk n1,n2 1000000000",
	},
	{
		name: "slow-disk", family: "disk",
		forbids: noAcknowledgement,
		begin:   "stall n1 data-log",
		end:     "resume n1 data-log",
	},
	{
		name: "rewriting", family: "disk",
		forbids: noAcknowledgement,
		begin:   "stall n1 data-log; n1 BGREWRITEAOF",
		holds:   "n1.rewriting",
		end:     "resume n1 data-log",
	},
	{
		name: "disk-behind", family: "disk", excludes: "loading cluster-down no-lease lease-timed-out too-few-replicas",
		forbids: noWrites,
		begin:   "stall n1 data-log; $primary:writer SET long x*300000",
		holds:   "n1.status has AwaitsDisk:true",
		end:     "resume n1 data-log",
	},

	// Memory.
	{
		name: "full-memory", family: "memory",
		refusesWrites: noMemory,
		begin:         "n1 CONFIG SET maxmemory 1",
		holds:         "n1.memory-exceeded",
		end:           "n1 CONFIG SET maxmemory 0",
	},
	{
		name: "evicting-volatile", family: "memory",
		refusesWrites: noMemory,
		begin:         "n1 CONFIG SET maxmemory-policy volatile-lfu maxmemory 1",
		holds:         "n1.memory-exceeded",
		end:           "n1 CONFIG SET maxmemory 0",
	},
	{
		name: "evicting-at-admission", family: "memory",
		refusesWrites: noMemory,
		evictsAll:     true,
		before:        "CONFIG SET maxmemory-policy allkeys-lru maxmemory 1",
		end:           "n1 CONFIG SET maxmemory 0",
	},
	{
		name: "eviction-behind", family: "memory",
		excludes: "role cluster-down no-lease lease-timed-out failed-disk full-disk disk-behind too-few-replicas",
		forbids:  noWrites, refusesWrites: noMemory,
		undelivered: true,
		early:       "repeat 300: send n1 SET ballast$i x*100; deliver; read n1",
		begin: `let $used be n1.used-memory
			n1 CONFIG SET maxmemory-policy allkeys-random maxmemory-eviction-tenacity 0 maxmemory $used+1000
			send n1:writer SET a x*9000, SET b x*9000, SET c x*9000, SET d x*9000, SET e x*9000, SET f x*9000`,
		holds: "n1.eviction-behind",
		end:   "await n1:writer; n1 CONFIG SET maxmemory 0",
	},

	// What holds up all clients.
	{
		name: "handing-over", family: "replicas", excludes: "role failed-disk",
		forbids: noWrites, refuses: atReplica,
		begin: "send n2:successor CLUSTER FAILOVER; cut n1 once n1.status has WritesPaused:true",
		holds: "n1.status has WritesPaused:true",
		end:   "heal n1",
	},
	{
		name: "paused-writes", family: "pause",
		forbids: noWrites,
		begin:   "at-once n1 CLIENT PAUSE 200 WRITE",
		holds:   "n1.paused",
		end:     "pass 200ms",
	},
	{
		name: "paused", family: "pause",
		forbids: noAccess,
		begin:   "at-once n1 CLIENT PAUSE 200 ALL",
		holds:   "n1.paused",
		end:     "pass 200ms",
	},
	{
		name: "script-suspended", excludes: "paused no-lease handing-over",
		forbids: noAccess,
		begin:   `at-once n1:script EVAL_RO "for i = 1, 30000 do end" 0`,
		holds:   "n1.script-suspended",
		end:     "wait until not n1.script-suspended",
	},
}

func inScript(c *pairCase, commands [][]string) [][]string {
	var keys []string
	if c.named {
		keys = c.keyNames()
	}
	call := []string{"EVAL", "return redis.pcall(unpack(ARGV))", strconv.Itoa(len(keys))}
	return [][]string{slices.Concat(call, keys, commands[0])}
}

func inTransaction(_ *pairCase, commands [][]string) [][]string {
	return slices.Concat([][]string{{"MULTI"}}, commands, [][]string{{"EXEC"}})
}
