package core

import (
	"cmp"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/ember-cluster/ember/core/internal/slotlock"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// stateName matches "n1.primary" and "all.owner(5)".
var stateName = regexp.MustCompile(`^(all|[n\d,]+)\.([a-z-]+)(?:\((.*)\))?$`)

func (r *testRunner) condition(text string) func() bool {
	return func() bool {
		holds, _ := r.holds(text)
		return holds
	}
}

// holds reports whether a condition holds for each node that it names, and returns their values.
func (r *testRunner) holds(condition string) (bool, []string) {
	if state, negated := strings.CutPrefix(condition, "not "); negated {
		condition = state + " is false"
	}
	state, comparison, _ := strings.Cut(condition, " ")
	operator, operand, _ := strings.Cut(cmp.Or(comparison, "is true"), " ")
	if stateName.MatchString(operand) {
		operand = r.state(operand)[0]
	}
	hasOperand := func(line string) bool { return matchesResult(line, "..."+operand+"...") }
	fails := named(r, "comparison", map[string]func(string) bool{
		"is":      func(value string) bool { return !matchesResult(value, operand) },
		"has":     func(value string) bool { return !slices.ContainsFunc(strings.Split(value, "\n"), hasOperand) },
		"exceeds": func(value string) bool { return r.number(value) <= r.number(operand) },
		"below":   func(value string) bool { return r.number(value) >= r.number(operand) },
	}, operator)
	values := r.state(state)
	return !slices.ContainsFunc(values, fails), values
}

// state returns a value for each node that the text names.
func (r *testRunner) state(text string) (values []string) {
	if text == "saves" {
		return []string{strconv.Itoa(r.saves)}
	}
	parts := stateName.FindStringSubmatch(text)
	if parts == nil {
		r.t.Fatalf("%q names no state", text)
	}
	for _, i := range r.indexes(parts[1]) {
		h := r.group.nodes[i]
		values = append(values, fmt.Sprint(named(r, "state", nodeStates, parts[2])(stateQuery{h.node, r, h, i, parts[3]})))
	}
	return values
}

// stateQuery asks one node for a state.
type stateQuery struct {
	*Node
	r        *testRunner
	h        *harness
	index    int
	argument string
}

// nodeStates are what a data-driven test can check or wait for, each as the node itself sees it.
var nodeStates = map[string]func(stateQuery) any{
	// The node. info takes a field of INFO, or SECTION/FIELD.
	"id":               func(q stateQuery) any { return q.ID() },
	"ready":            func(q stateQuery) any { return q.Ready() },
	"why-not-ready":    func(q stateQuery) any { return cmp.Or(q.WhyNotReady(), "none") },
	"serving":          func(q stateQuery) any { return q.Serving() },
	"boot-registered":  func(q stateQuery) any { return q.BootRegistered() },
	"may-block":        func(q stateQuery) any { return q.gates.mayBlock },
	"paused":           func(q stateQuery) any { return q.pause.mode != notPaused },
	"stopped":          func(q stateQuery) any { return q.r.stopped[q.index] },
	"script-suspended": func(q stateQuery) any { return q.ScriptSuspended() },
	"external-calls":   func(q stateQuery) any { return len(q.h.calls) },
	"log":              func(q stateQuery) any { return q.r.abbreviate(strings.Join(q.h.logLines, "\n")) },
	"info":             stateQuery.infoField,
	// unread takes the name of a connection, and leaves its replies there.
	"unread": func(q stateQuery) any {
		return strings.Join(formatReplies(q.h.replies[q.r.namedClient(q.index, q.argument).id]), ", ")
	},

	// Membership. health and host take a node.
	"cluster":         func(q stateQuery) any { return q.State().Cluster },
	"version":         func(q stateQuery) any { return q.State().Version },
	"stamp":           func(q stateQuery) any { return q.State().Stamp() },
	"nodes":           func(q stateQuery) any { return len(q.State().Nodes()) },
	"joining":         func(q stateQuery) any { return q.Joining() },
	"voters":          func(q stateQuery) any { return q.names(q.State().Voters()...) },
	"leader":          func(q stateQuery) any { return q.names(q.Consensus().Leader()) },
	"health":          func(q stateQuery) any { return q.Health(q.r.id(q.argument)) },
	"epoch":           func(q stateQuery) any { return q.State().Epoch() },
	"knows-addresses": func(q stateQuery) any { return q.r.group.knowsAddresses(q.h) },
	"host": func(q stateQuery) any {
		node, _ := q.State().Node(q.r.id(q.argument))
		return node.Host
	},

	// The node's own shard, or that of the node in the argument.
	"primary":  func(q stateQuery) any { return q.names(q.shard().Primary) },
	"members":  func(q stateQuery) any { return q.names(q.shard().Members...) },
	"in-sync":  func(q stateQuery) any { return q.names(q.shard().InSync...) },
	"revision": func(q stateQuery) any { return fmt.Sprint(q.shard().Epoch, ".", q.shard().Revision) },
	"unsynced": func(q stateQuery) any { return q.shard().Unsynced },

	// Replication.
	"role":         func(q stateQuery) any { return q.store.Status.Role },
	"in-full-sync": func(q stateQuery) any { return q.Replication() != nil && q.Replication().Incomplete() },
	"takes-over":   func(q stateQuery) any { return q.Replication().TakesOver() },
	"replication":  func(q stateQuery) any { return q.Replication() },
	"status":       func(q stateQuery) any { return fmt.Sprintf("%+v", q.store.Status) },

	// Slots. Those that ask about one slot take its number.
	"slots":         func(q stateQuery) any { return cmp.Or(q.slots.Owned.String(), "none") },
	"releasing":     func(q stateQuery) any { return cmp.Or(Inspect(q.Node).Releasing().String(), "none") },
	"assigns":       func(q stateQuery) any { return q.Assigns(q.slot()) },
	"stable":        func(q stateQuery) any { return q.slots.Stable.Contains(q.slot()) },
	"frozen":        func(q stateQuery) any { return q.migration.Frozen.Contains(q.slot()) },
	"awaits-commit": func(q stateQuery) any { return q.migration.Awaited.Contains(q.slot()) },
	"locked":        func(q stateQuery) any { return slotlock.Has(q.space, q.slot()) },
	"hidden":        func(q stateQuery) any { return q.space.Hides(q.slot()) },
	"sends-keys":    func(q stateQuery) any { return q.migration.HeldKeys.Contains(q.slot()) },
	"owner": func(q stateQuery) any {
		owner, _ := q.State().Owner(q.slot())
		return q.names(owner.Primary)
	},
	"open": func(q stateQuery) any {
		_, open := q.State().OpenSlotOf(q.slot())
		return open
	},

	// Atomic migrations: their number in the configuration, and the node's newest one.
	"migrations":        func(q stateQuery) any { return len(q.State().Migrations()) },
	"migration-retries": func(q stateQuery) any { return q.SlotMigrations()[0].Retries },
	"migration": func(q stateQuery) any {
		if jobs := q.SlotMigrations(); len(jobs) > 0 {
			return jobs[0].State
		}
		return "none"
	},

	// Data, including what clients cannot see. keys and digest may take a slot.
	"bytes":           func(q stateQuery) any { return q.space.Bytes() },
	"used-memory":     func(q stateQuery) any { return q.memory.Used() },
	"memory-exceeded": func(q stateQuery) any { return q.memory.Exceeded() },
	"eviction-behind": func(q stateQuery) any { return q.memory.Behind },
	"snapshots":       func(q stateQuery) any { return q.exports.Len() },
	"staged-values":   func(q stateQuery) any { return len(q.space.StagedNames()) },
	"records":         func(q stateQuery) any { return len(q.h.data) },
	"sync-requests":   func(q stateQuery) any { return q.h.syncs },
	"rewriting":       func(q stateQuery) any { return q.store.Rewriter.Progress().Running },
	"expiry-floor":    func(q stateQuery) any { return q.space.Floor() },
	"ahead-of-clock":  func(q stateQuery) any { return q.Wall() > q.h.clock.Wall },
	"keys": func(q stateQuery) any {
		if q.argument == "" {
			return q.space.Len()
		}
		return q.space.Count(q.slot())
	},
	"digest": func(q stateQuery) any {
		if q.argument == "" {
			return q.space.Digest()
		}
		return q.space.DigestSlot(q.slot())
	},
}

func (q stateQuery) slot() slots.Slot { return slots.Slot(q.r.number(q.argument)) }

func (q stateQuery) shard() topology.Shard {
	member := q.ID()
	if q.argument != "" {
		member = q.r.id(q.argument)
	}
	shard, _ := q.State().ShardOf(member)
	return shard
}

// names returns a sorted list such as "n1,n3".
func (q stateQuery) names(ids ...wire.NodeID) string {
	var names []string
	for _, id := range ids {
		if !id.IsZero() {
			names = append(names, strings.Trim(q.r.abbreviate(id.String()), "<>"))
		}
	}
	slices.Sort(names)
	return cmp.Or(strings.Join(names, ","), "none")
}

func (q stateQuery) infoField() any {
	section, field := path.Split(q.argument)
	info := q.h.do(q.r.client(q.index, "info").id, "INFO "+strings.TrimSuffix(section, "/"))
	_, rest, found := strings.Cut(info, "\n"+field+":")
	if !found {
		return "absent"
	}
	value, _, _ := strings.Cut(rest, "\r\n")
	return cmp.Or(q.r.abbreviate(value), "empty")
}
