package command

import (
	"fmt"
	"strings"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// clusterMigrationSpecs migrate slots atomically, as in Valkey 9.
var clusterMigrationSpecs = []*Spec{
	{
		Name: "cluster|migrateslots", Arity: -4, Flags: Admin | Stale | NoAsyncLoading,
		Group: "cluster", Since: "9.0.0", Summary: "Atomically migrates slot ranges from this node to others.",
		Complexity: "O(N) in the number of keys, in the background",
		Arguments: []Argument{{Name: "migration", Type: Block, Multiple: true, Arguments: []Argument{
			{Name: "slotsrange", Type: Block, Token: "SLOTSRANGE", Multiple: true, Arguments: []Argument{
				{Name: "start-slot", Type: IntegerArgument}, {Name: "end-slot", Type: IntegerArgument},
			}},
			{Name: "node-id", Type: StringArgument, Token: "NODE"},
		}}},
		Proposes: true,
		Run:      clusterMigrateSlots,
	},
	{
		Name: "cluster|getslotmigrations", Arity: 2, Flags: Admin | Stale, Tips: []string{"nondeterministic_output"},
		Group: "cluster", Since: "9.0.0", Summary: "Lists the atomic migrations from and to this node.",
		Complexity: "O(N) in the number of migrations",
		Run:        clusterGetSlotMigrations,
	},
	{
		Name: "cluster|cancelslotmigrations", Arity: 2, Flags: Admin | Stale | NoAsyncLoading,
		Group: "cluster", Since: "9.0.0", Summary: "Cancels all running atomic migrations from this node.",
		Complexity: "O(N) in the number of migrations",
		Run:        clusterCancelSlotMigrations,
	},
	clusterMigrationSpec,
}

// SlotMigration is an atomic migration as CLUSTER GETSLOTMIGRATIONS and CLUSTER MIGRATION STATUS
// show it.
type SlotMigration struct {
	Name           string
	Import         bool
	Slots          slots.Set
	Source, Target wire.NodeID
	// Created, Updated, Acknowledged and Ended are in Unix milliseconds. Ended is -1 while the
	// migration runs.
	Created, Updated, Acknowledged, Ended int64
	// State is Valkey's name for the state. Message describes the progress or the error, and
	// LastError only the error.
	State, Message, LastError string
	// Retries counts the failed attempts. Paused is the time in milliseconds for which commands on
	// the slots waited for the new owner.
	Retries, Paused int64
	// Remaining is the number of bytes still to be sent.
	Remaining int64
}

const (
	errMigratePrimaries Error = "ERR Slot migration can only be used on primary nodes."
	errMigrateImporting Error = "ERR Slots are being manually imported"
	errMigrateMigrating Error = "ERR Slots are being manually migrated"
	errMigrateNoRange   Error = "ERR No slot ranges specified"
	errMigrateHalfRange Error = "ERR No end slot for final slot range"
	errMigrateSpan      Error = "ERR Requested slots span multiple shards"
	errMigrateForeign   Error = "ERR Slots are not served by this node."
	errMigrateOverlap   Error = "ERR Slot ranges in migrations overlap"
	errMigrateHere      Error = "ERR Target node can not be this node."
	errMigrateNone      Error = "ERR No migrations ongoing"
)

// clusterMigrateSlots proposes to start migrations. The nodes carry them out in the background.
func clusterMigrateSlots(c *Context) {
	view := c.Server.View()
	own, _ := view.State.ShardOf(view.Self)
	if err := c.admitMigration(own); err != nil {
		c.fail(err)
		return
	}
	self, _ := view.State.Node(view.Self)
	var batch topology.Batch
	var all slots.Set
	for rest := c.Args[2:]; len(rest) > 0; {
		set, target, left, err := c.parseMigration(own, rest)
		if err == nil && !all.Intersect(set).Empty() {
			err = errMigrateOverlap
		}
		if err != nil {
			c.fail(err)
			return
		}
		move := topology.BeginMigration{
			Attempt: 1, Source: own.ID, SourceEpoch: own.Epoch, SourceBoot: self.Boot, Target: target.ID, TargetEpoch: target.Epoch, Slots: set,
		}
		c.Server.Random().Fill(move.Name[:])
		batch.Commands = append(batch.Commands, move)
		all, rest = all.Union(set), left
	}
	if len(batch.Commands) > topology.MaxBatch {
		c.fail(&topology.Refusal{Reason: topology.ClusterFull, Detail: "migrations"})
		return
	}
	c.Propose(batch)
}

// admitMigration refuses an atomic migration while this node takes part in a key-by-key one.
func (c *Context) admitMigration(own topology.Shard) error {
	view := c.Server.View()
	if own.Primary != view.Self {
		return errMigratePrimaries
	}
	if len(view.Intents) > 0 {
		return errMigrateImporting
	}
	for _, mark := range view.State.OpenSlots() {
		switch own.ID {
		case mark.Target:
			return errMigrateImporting
		case mark.Source:
			return errMigrateMigrating
		}
	}
	return nil
}

// parseMigration parses one SLOTSRANGE … NODE group, and returns the remaining arguments.
func (c *Context) parseMigration(own topology.Shard, args [][]byte) (set slots.Set, target topology.Shard, rest [][]byte, err error) {
	// valkey-cli 9.1 sends the keyword with a trailing NUL, which Valkey ignores.
	if !isWord(quotable(args[0], len(args[0])), "slotsrange") {
		return set, target, nil, errSyntax
	}
	if set, rest, err = c.parseMigratedRanges(args[1:]); err != nil {
		return set, target, nil, err
	}
	state := c.Server.View().State
	first, _ := set.Next(0)
	if owner, _ := state.Owner(first); owner.ID != own.ID {
		return set, target, nil, errMigrateForeign
	}
	for slot, ok := set.Next(0); ok; slot, ok = set.Next(slot + 1) {
		if state.MigrationOf(slot) != nil {
			return set, target, nil, Error(fmt.Sprintf("ERR I am already migrating slot %d.", slot))
		}
	}
	if len(rest) < 2 || !isWord(rest[0], "node") {
		return set, target, nil, errSyntax
	}
	node, target, known := c.findNode(rest[1])
	switch {
	case len(rest[1]) != 2*len(node.ID):
		err = Error("ERR Invalid node name: " + cString(rest[1]))
	case !known:
		err = Error("ERR Unknown node name: " + cString(rest[1]))
	case target.ID == own.ID:
		err = errMigrateHere
	case target.Primary != node.ID:
		err = errSetSlotTarget
	}
	return set, target, rest[2:], err
}

// parseMigratedRanges parses pairs of first and last slots, up to the first non-numeric argument.
func (c *Context) parseMigratedRanges(args [][]byte) (set slots.Set, rest [][]byte, err error) {
	var ranges []slots.Range
	for len(args) > 0 {
		if _, number := keyspace.ParseInteger(args[0]); !number {
			break
		}
		first, ok := parseSlot(args[0])
		switch {
		case !ok:
			return set, nil, errBadSlot
		case len(args) == 1:
			return set, nil, errMigrateHalfRange
		}
		last, ok := parseSlot(args[1])
		switch {
		case !ok:
			return set, nil, errBadSlot
		case first > last:
			return set, nil, Error(fmt.Sprintf("ERR Start slot number %d is greater than end slot number %d.", first, last))
		}
		if err := c.oneOwner(ranges, first, last); err != nil {
			return set, nil, err
		}
		for _, r := range ranges {
			if first <= r.Last && r.First <= last {
				return set, nil, Error(fmt.Sprintf("ERR Slot range %d-%d overlaps with previous range %d-%d.", first, last, r.First, r.Last))
			}
		}
		ranges = append(ranges, slots.Range{First: first, Last: last})
		set.AddRange(ranges[len(ranges)-1])
		args = args[2:]
	}
	if len(ranges) == 0 {
		return set, nil, errMigrateNoRange
	}
	return set, args, nil
}

// oneOwner checks that a range has a single owner, the same as the earlier ranges.
func (c *Context) oneOwner(before []slots.Range, first, last slots.Slot) error {
	state := c.Server.View().State
	of := first
	if len(before) > 0 {
		of = before[0].First
	}
	wanted, _ := state.Owner(of)
	for slot := first; slot <= last; slot++ {
		switch owner, assigned := state.Owner(slot); {
		case !assigned:
			return Error(fmt.Sprintf("ERR Slot %d has no node served.", slot))
		case owner.ID != wanted.ID:
			return errMigrateSpan
		}
	}
	return nil
}

// ranges formats the slots as Redis and Valkey do. A single slot is 7-7.
func (m *SlotMigration) ranges() string {
	var ranges []string
	for _, r := range m.Slots.Ranges() {
		ranges = append(ranges, fmt.Sprintf("%d-%d", r.First, r.Last))
	}
	return strings.Join(ranges, " ")
}

func clusterGetSlotMigrations(c *Context) {
	all := c.Server.SlotMigrations()
	w := c.Reply
	w.Array(len(all))
	for i := range all {
		m := &all[i]
		operation := "EXPORT"
		if m.Import {
			operation = "IMPORT"
		}
		texts := [...]Field{
			{"name", m.Name}, {"operation", operation}, {"slot_ranges", m.ranges()},
			{"target_node", m.Target.String()}, {"source_node", m.Source.String()},
		}
		w.Map(12)
		for _, f := range texts {
			w.BulkString(f.Name)
			w.BulkString(f.Value)
		}
		for _, f := range [...]struct {
			name  string
			value int64
		}{{"create_time", m.Created / 1000}, {"last_update_time", m.Updated / 1000}, {"last_ack_time", m.Acknowledged / 1000}} {
			w.BulkString(f.name)
			w.Int(f.value)
		}
		w.BulkString("state")
		w.BulkString(m.State)
		w.BulkString("message")
		w.BulkString(m.Message)
		w.BulkString("cow_size")
		w.Int(0) // there is no copy-on-write
		w.BulkString("remaining_repl_size")
		w.Int(m.Remaining)
	}
}

func clusterCancelSlotMigrations(c *Context) {
	if !c.Server.CancelSlotMigrations() {
		c.fail(errMigrateNone)
	}
}
