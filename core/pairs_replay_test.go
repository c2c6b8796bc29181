package core

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// This file compares a run of TestPairsOfStates with a single node that executes the same commands.

// pairHistory is the Observer of n1. It records the order in which things took effect.
type pairHistory struct {
	run    *pairRun
	events []pairEvent
}

// A pairEvent is the writing of the keys, an attempt to execute a call, or a deletion that the node has
// made on its own.
type pairEvent struct {
	fills   bool
	call    *pairCall
	deleted string
	// evictions is the node's count before the event. An eviction is counted after its deletion.
	evictions uint64
}

func (h *pairHistory) add(e pairEvent) {
	e.evictions = h.run.node().node.counters.EvictedKeys
	h.events = append(h.events, e)
}

func (h *pairHistory) Executed(client ClientID, ordinal uint64) {
	if call := h.run.byClient[client]; call != nil && ordinal == uint64(len(call.commands)) {
		h.add(pairEvent{call: call})
	}
}

func (h *pairHistory) Applied(client ClientID, ordinal uint64, mutation *keyspace.Mutation) {
	if call := h.run.byClient[client]; call != nil {
		call.wrote = true
	}
	if ordinal == 0 && mutation.Kind == keyspace.Delete {
		h.add(pairEvent{deleted: string(mutation.Key)})
	}
}

func (*pairHistory) Decided(topology.Command, *topology.State, *topology.State) {}

// startSingle returns a single node. It owns all slots from its founding, which costs far less than
// the CLUSTER ADDSLOTSRANGE of openHarness.
func (r *pairRun) startSingle() *harness {
	spec := emptyShards(1)[0]
	spec.Slots = slots.All()
	state, err := topology.Build(wire.ClusterID{9}, spec)
	if err != nil {
		r.t.Fatal(err)
	}
	id := spec.Nodes[0].ID
	state, _ = state.Apply(topology.SetVoters{Voters: []wire.NodeID{id}})
	records := FoundingLog(id, 0, state.WithFormat(topology.NewestFormat()))
	options := pairOptions()
	options.DataLog, options.Settings.AppendOnly, options.ScriptSlice = false, false, 0
	return readyHarness(r.t, options, Recovered{Position: uint64(len(records)), Records: records})
}

// replay runs the history on a single node, and compares the replies. It returns that node, and the
// keys that the cases have changed.
func (r *pairRun) replay() (single *harness, changed map[string]bool) {
	single, changed = r.startSingle(), map[string]bool{}
	r.history.add(pairEvent{})
	events, last := r.history.events, map[*pairCall]int{}
	for i, e := range events {
		last[e.call] = i
	}
	for i, e := range events[:len(events)-1] {
		switch {
		case e.fills:
			single.clock.Wall = r.filledAt
			single.send(0, requests(r.fill))
			single.node.expiry.off = true
			single.clock.Wall = r.filledAt + 2*shortTTL
			single.step(&DeadlineReached{})
		case e.call == nil && events[i+1].evictions > e.evictions:
			single.send(0, request("DEL", e.deleted))
		case e.call != nil && last[e.call] == i && !slices.Contains(r.watchers, e.call):
			before := contentsOfKeys(single.node, e.call.of)
			r.replayCall(single, e.call)
			for k, after := range contentsOfKeys(single.node, e.call.of) {
				name := e.call.of.keys[k].name
				changed[name] = changed[name] || after != before[k]
			}
		}
	}
	for _, call := range r.calls {
		if _, executed := last[call]; !executed && !call.closed() {
			r.replayCall(single, call) // a single node must refuse it too
		}
	}
	return single, changed
}

// arbitraryReplies are the commands on keys whose replies depend on the node's settings or history.
var arbitraryReplies = []string{"memory|usage", "object|freq", "object|idletime"}

var showsEncoding = []string{"dump", "object|encoding"}

// replayCall executes a call on the single node, unless the cluster has refused it.
func (r *pairRun) replayCall(single *harness, call *pairCall) {
	c, isWaiter := call.of, slices.Contains(r.waiters, call)
	got, answered := call.result()
	stillBlocked := isWaiter && !answered
	aboutTheNode := !isWaiter && (!c.named || c.spec == migrateSpec) // its reply differs, and the keys must stay
	if r.refused(call) || stillBlocked || aboutTheNode {
		return
	}
	own := &pairCall{shardClient: shardClient{single, call.id}, commands: call.commands[call.preamble:]}
	single.open(own.id)
	single.send(own.id, requests(own.commands))
	single.step(&ClientClosed{Client: own.id})
	want, ends := own.result()
	if !ends {
		want = "nil-array" // it blocks until its timeout
	}
	// A hash is encoded in another way while it has an expired field.
	arbitrary := slices.Contains(arbitraryReplies, c.spec.Name) || (c.shape == expiredFields && slices.Contains(showsEncoding, c.spec.Name))
	if answered && got != want && (isWaiter || !arbitrary) {
		r.t.Fatalf("%v: %.60q gets %.200s, but a single node replies %.200s", c, own.commands, got, want)
	}
}

// compareKeys compares the keys at their owner with those of the single node.
func (r *pairRun) compareKeys(single *Node) {
	state := r.group.nodes[2].node.State()
	owner, _ := state.Owner(5)
	holders := []*Node{r.nodeWithID(owner.Primary)}
	if open, isOpen := state.OpenSlotOf(5); isOpen {
		target, _ := state.Shard(open.Target)
		holders = append(holders, r.nodeWithID(target.Primary))
	}
	for _, c := range r.cases {
		for _, key := range c.keys {
			got := ""
			for _, n := range holders {
				got += contentsOf(n, key.name)
			}
			if want := contentsOf(single, key.name); got != want {
				r.t.Fatalf("%v leaves %s as %.200q, but a single node as %.200q", c, key.name, got, want)
			}
		}
	}
	for _, waiter := range r.waiters {
		if _, answered := waiter.result(); answered || waiter.closed() || waiter.h != r.node() {
			continue
		}
		words := waiter.commands[waiter.preamble]
		awaited := map[string]keyspace.Type{"BLPOP": keyspace.List, "BZPOPMIN": keyspace.SortedSet}
		value, found := single.space.Peek(5, []byte(words[1]))
		if found && value.Type() == awaited[words[0]] && !value.Expired(single.Wall()) {
			r.t.Fatalf("%v leaves a client blocked in %q, although its key has an element", waiter.of, words)
		}
	}
}

func contentsOfKeys(n *Node, c *pairCase) (all []string) {
	for _, key := range c.keys {
		all = append(all, contentsOf(n, key.name))
	}
	return all
}

// contentsOf describes a key in slot 5, without what has expired. It is empty for an absent key.
func contentsOf(n *Node, key string) string {
	value, found := n.space.Peek(5, []byte(key))
	if !found || value.Expired(n.Wall()) {
		return ""
	}
	if value.Type() == keyspace.String {
		text := value.Append(nil)
		if bytes.HasPrefix(text, []byte("HYLL")) {
			clear(text[8:16]) // PFCOUNT caches the cardinality only if it may write
		}
		return fmt.Sprintf("%s until %d", text, value.ExpireAt())
	}
	var rows []string
	for row := range value.Rows(0) {
		if row.Expired(n.Wall()) {
			continue
		}
		text := row.Element().Append(nil)
		switch value.Type() {
		case keyspace.Hash, keyspace.Stream:
			text = fmt.Appendf(text, "=%s until %d", row.Value().Append(nil), row.ExpireAt())
		case keyspace.SortedSet:
			text = fmt.Append(text, "=", row.Score())
		}
		rows = append(rows, string(text))
	}
	if value.Type() != keyspace.List {
		slices.Sort(rows)
	}
	return fmt.Sprint(value.Type(), rows, " until ", value.ExpireAt())
}
