package command

import (
	"fmt"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/topology"
)

// oneSlotOrMore and oneRangeOrMore document the arguments of the commands that assign slots.
var (
	oneSlotOrMore  = []Argument{{Name: "slot", Type: IntegerArgument, Multiple: true}}
	oneRangeOrMore = []Argument{{Name: "range", Type: Block, Multiple: true, Arguments: []Argument{
		{Name: "start-slot", Type: IntegerArgument}, {Name: "end-slot", Type: IntegerArgument},
	}}}
)

// clusterSlotSpecs assign slots.
var clusterSlotSpecs = []*Spec{
	{
		Name: "cluster|addslots", Arity: -3, Flags: Admin | Stale | NoAsyncLoading, readsData: true,
		Group: "cluster", Since: "3.0.0", Summary: "Assigns slots to this node's shard.",
		Complexity: "O(N) in the number of slots",
		Arguments:  oneSlotOrMore,
		Proposes:   true,
		Run:        func(c *Context) { c.addSlots(parseSlots) },
	},
	{
		Name: "cluster|addslotsrange", Arity: -4, Flags: Admin | Stale | NoAsyncLoading, readsData: true,
		Group: "cluster", Since: "7.0.0", Summary: "Assigns ranges of slots to this node's shard.",
		Complexity: "O(N) in the number of slots",
		Arguments:  oneRangeOrMore,
		Proposes:   true,
		Run:        func(c *Context) { c.addSlots(parseSlotRanges) },
	},
	{
		Name: "cluster|delslots", Arity: -3, Flags: Admin | Stale | NoAsyncLoading,
		Group: "cluster", Since: "3.0.0", Summary: "Unassigns slots of this node's shard, or of a failed one.",
		Complexity: "O(N) in the number of slots",
		Arguments:  oneSlotOrMore,
		Proposes:   true,
		Run:        func(c *Context) { c.deleteSlots(parseSlots) },
	},
	{
		Name: "cluster|delslotsrange", Arity: -4, Flags: Admin | Stale | NoAsyncLoading,
		Group: "cluster", Since: "7.0.0", Summary: "Unassigns slot ranges of this node's shard, or of a failed one.",
		Complexity: "O(N) in the number of slots",
		Arguments:  oneRangeOrMore,
		Proposes:   true,
		Run:        func(c *Context) { c.deleteSlots(parseSlotRanges) },
	},
	{
		Name: "cluster|flushslots", Arity: 2, Flags: Admin | Stale | NoAsyncLoading, readsData: true,
		Group: "cluster", Since: "3.0.0", Summary: "Unassigns all slots of this node's shard.",
		Complexity: "O(1)",
		Proposes:   true,
		Run:        clusterFlushSlots,
	},
	{
		Name: "cluster|flushslot", Arity: -3, Flags: Admin | Stale | NoAsyncLoading, readsData: true,
		Group: "cluster", Since: "9.0.0", Summary: "Deletes the keys in a slot on this node.",
		Complexity:   "O(N) in the number of keys",
		Arguments:    []Argument{{Name: "slot", Type: IntegerArgument}, flushMode("", "", "")},
		MayReplicate: true,
		Run:          clusterFlushSlot,
	},
	{
		Name: "cluster|lockslotsrange", Arity: -4, Flags: Admin | Stale | NoAsyncLoading | NoScript, readsData: true,
		Group: "cluster", Since: "7.0.0", Summary: "Makes this shard refuse commands on ranges of slots, except after ASKING.",
		Complexity:   "O(N) in the number of slots",
		Arguments:    oneRangeOrMore,
		MayReplicate: true,
		Run:          func(c *Context) { c.changeSlotLocks(slots.Set.Union) },
	},
	{
		Name: "cluster|unlockslotsrange", Arity: -4, Flags: Admin | Stale | NoAsyncLoading | NoScript, readsData: true,
		Group: "cluster", Since: "7.0.0", Summary: "Undoes CLUSTER LOCKSLOTSRANGE.",
		Complexity:   "O(N) in the number of slots",
		Arguments:    oneRangeOrMore,
		MayReplicate: true,
		Run:          func(c *Context) { c.changeSlotLocks(slots.Set.Subtract) },
	},
	{
		Name: "cluster|setslot", Arity: -4, Flags: Admin | Stale | NoAsyncLoading, readsData: true,
		Group: "cluster", Since: "3.0.0", Summary: "Sets a slot's owner or migration state.",
		Complexity: "O(1)",
		Arguments: []Argument{{Name: "slot", Type: IntegerArgument}, {Name: "subcommand", Type: OneOf, Arguments: []Argument{
			{Name: "importing", Type: StringArgument, Token: "IMPORTING"}, {Name: "migrating", Type: StringArgument, Token: "MIGRATING"},
			{Name: "node", Type: StringArgument, Token: "NODE"}, token("STABLE", ""),
		}}},
		Run: clusterSetSlot,
	},
}

const (
	errBadSlot       Error = "ERR Invalid or out of range slot"
	errFlushSlots    Error = "ERR DB must be empty to perform CLUSTER FLUSHSLOTS."
	errManyOwners    Error = "ERR The slots have too many different owners for one command"
	errWriteReplica  Error = "READONLY You can't write against a read only replica."
	errSetSlotHere   Error = "ERR Please use SETSLOT only with masters."
	errSetSlotAction Error = "ERR Invalid CLUSTER SETSLOT action or number of arguments. Try CLUSTER HELP"
	errSetSlotTarget Error = "ERR Target node is not a master"
)

// slotParser calls admit for each slot in the arguments, and stops at the first error.
type slotParser func(c *Context, admit func(slots.Slot) error) error

// parseSlots parses single slots. It parses all of them before it admits any.
func parseSlots(c *Context, admit func(slots.Slot) error) error {
	parsed := make([]slots.Slot, 0, len(c.Args))
	for _, arg := range c.Args[2:] {
		slot, ok := parseSlot(arg)
		if !ok {
			return errBadSlot
		}
		parsed = append(parsed, slot)
	}
	for _, slot := range parsed {
		if err := admit(slot); err != nil {
			return err
		}
	}
	return nil
}

// parseSlotRanges parses pairs of first and last slots. Like Redis, it admits each range before it
// parses the next.
func parseSlotRanges(c *Context, admit func(slots.Slot) error) error {
	if len(c.Args)%2 != 0 {
		return WrongArity(c.Spec)
	}
	return parseRanges(c.Args[2:], admit)
}

// parseRanges parses an even number of arguments.
func parseRanges(pairs [][]byte, admit func(slots.Slot) error) error {
	for ; len(pairs) > 0; pairs = pairs[2:] {
		first, firstOK := parseSlot(pairs[0])
		last, lastOK := parseSlot(pairs[1])
		if !firstOK || !lastOK {
			return errBadSlot
		}
		if first > last {
			return Error(fmt.Sprintf("ERR start slot number %d is greater than end slot number %d", first, last))
		}
		for slot := first; slot <= last; slot++ {
			if err := admit(slot); err != nil {
				return err
			}
		}
	}
	return nil
}

func parseSlot(text []byte) (slots.Slot, bool) {
	number, ok := keyspace.ParseInteger(text)
	if !ok || number < 0 || number >= slots.Count {
		return 0, false
	}
	return slots.Slot(number), true
}

// addSlots proposes to assign unowned slots to this node's shard. Errors that are already visible
// get Redis's messages here. The change is validated again when it is committed.
func (c *Context) addSlots(parse slotParser) {
	view := c.Server.View()
	var taken, disclaimed slots.Set
	if c.InTransaction {
		disclaimed = c.Server.Disclaimed()
	}
	set, err := c.slotSet(parse, func(slot slots.Slot) error {
		if _, busy := view.State.Owner(slot); busy {
			if !disclaimed.Contains(slot) {
				return &topology.Refusal{Reason: topology.SlotBusy, Slot: slot}
			}
			taken.Add(slot)
		}
		return nil
	})
	if err != nil {
		c.fail(err)
		return
	}
	if first, any := taken.Next(0); any {
		if taken != set {
			c.fail(&topology.Refusal{Reason: topology.SlotBusy, Slot: first})
			return
		}
		c.Server.TakeSlots(set)
		return
	}
	shard, ok := view.State.ShardOf(view.Self)
	if !ok {
		c.fail(&topology.Refusal{Reason: topology.UnknownNode, Node: view.Self})
		return
	}
	c.Propose(topology.AddSlots{Shard: shard.ID, Epoch: shard.Epoch, Slots: set})
}

// deleteSlots proposes to unassign slots. A node can give up only its own slots. For another node's
// slots it merely cancels its own intent to import them, which matches Redis, where the owner
// reclaims them at once. The exception is a failed node, whose slots can be unassigned so that
// redis-cli --cluster fix can give them to live nodes.
func (c *Context) deleteSlots(parse slotParser) {
	view := c.Server.View()
	var given, others slots.Set
	_, err := c.slotSet(parse, func(slot slots.Slot) error {
		owner, assigned := view.State.Owner(slot)
		switch {
		case !assigned:
			return &topology.Refusal{Reason: topology.SlotUnassigned, Slot: slot}
		case owner.Primary == view.Self || view.HasFailed(owner.Primary):
			given.Add(slot)
		default:
			others.Add(slot)
		}
		return nil
	})
	if err != nil {
		c.fail(err)
		return
	}
	for slot, ok := others.Next(0); ok; slot, ok = others.Next(slot + 1) {
		c.Server.Import(slot, topology.ShardID{})
	}
	if c.InTransaction {
		c.Server.Disclaim(others)
	}
	c.proposeDeletion(given)
}

// proposeDeletion proposes to unassign slots, with one command for each owner.
func (c *Context) proposeDeletion(set slots.Set) {
	view := c.Server.View()
	state := view.State
	var batch topology.Batch
	for rest := set; !rest.Empty(); {
		first, _ := rest.Next(0)
		owner, _ := state.Owner(first)
		change := topology.DeleteSlots{Shard: owner.ID, Epoch: owner.Epoch, Slots: rest.Intersect(state.SlotsOf(owner.ID))}
		change.Abandon = view.HasFailed(owner.Primary)
		rest = rest.Subtract(change.Slots)
		batch.Commands = append(batch.Commands, change)
	}
	switch {
	case len(batch.Commands) == 1:
		c.Propose(batch.Commands[0])
	case len(batch.Commands) > topology.MaxBatch:
		c.fail(errManyOwners)
	default:
		c.Propose(batch)
	}
}

func clusterFlushSlots(c *Context) {
	if c.allData().Len() > 0 {
		c.fail(errFlushSlots)
		return
	}
	view := c.Server.View()
	own, _ := view.State.ShardOf(view.Self)
	var owned slots.Set // a replica has none, as in Redis
	if own.Primary == view.Self {
		owned = view.State.SlotsOf(own.ID)
	}
	c.proposeDeletion(owned)
}

func clusterFlushSlot(c *Context) {
	slot, ok := parseSlot(c.Args[2])
	view := c.Server.View()
	own, _ := view.State.ShardOf(view.Self)
	switch {
	case len(c.Args) > 4:
		c.fail(wrongSubcommandSyntax(c.Args))
	case !ok:
		c.fail(errBadSlot)
	case len(c.Args) == 4 && !isFlushMode(c.Args[3]):
		c.fail(errSyntax)
	case own.Primary != view.Self:
		c.fail(errWriteReplica)
	default:
		// hidden, unless listed
		orphan := c.Space.Labels().At(slot).Recoveries+1 < view.State.Generation
		if c.countKeys(slot) > 0 || orphan && c.Space.Count(slot) > 0 {
			c.Apply(keyspace.Mutation{Kind: keyspace.FlushSlot, Slot: slot})
		}
		c.ok()
	}
}

// slotSet collects the slots in the arguments. Each must pass check and occur only once.
func (c *Context) slotSet(parse slotParser, check func(slots.Slot) error) (set slots.Set, err error) {
	err = parse(c, func(slot slots.Slot) error {
		if err := check(slot); err != nil {
			return err
		}
		if set.Contains(slot) {
			return Error(fmt.Sprintf("ERR Slot %d specified multiple times", slot))
		}
		set.Add(slot)
		return nil
	})
	return set, err
}
