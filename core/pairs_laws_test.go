package core

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/shard"
	"github.com/ember-cluster/ember/core/topology"
)

// The laws for a run of TestPairsOfStates:
//
//   - After each step the node's invariants hold, and the step has done a bounded amount of work.
//   - A state that forbids reads, writes or their acknowledgement does so for every command.
//   - A client stays blocked only on a node at which its keys can get an element.
//   - Once the states have ended, every command is answered and the cluster comes to rest.
//   - A command is refused only with an error that one of the states explains, and then has no effect.
//   - Otherwise its reply and its effect are those of a single node in no state, which executes the
//     same commands in the same order.
//   - A change of a key reaches the clients that watch it, track it or subscribe to it.
//   - No reply shows a hidden key.
//   - Replicas have their primary's data, and each data log has its node's.

// maxStepWork bounds the work of a step. The nodes have a few hundred keys, so a step may visit
// each several times, but cannot search among them by trial and error.
const maxStepWork = 5000

// workMeter counts the work of a step: the keys that it visits or changes, the random numbers that
// it draws, and the questions that its commands ask the node. It stands between the commands and
// the node, so that it can also interrupt a command that would never return.
type workMeter struct {
	commandHost
	h         *harness
	questions uint64
	// work and source are those of the node when the step began.
	work   uint64
	source random.Stream
}

func attachMeter(h *harness) *workMeter {
	m := &workMeter{commandHost: commandHost{h.node}, h: h, work: h.work(), source: *h.node.Random()}
	h.node.context.SetNode(m)
	return m
}

func (m *workMeter) Random() *random.Stream {
	m.countQuestion()
	return m.commandHost.Random()
}

func (m *workMeter) MustHideExpired() bool {
	m.countQuestion()
	return m.commandHost.MustHideExpired()
}

func (m *workMeter) Apply(mutation *keyspace.Mutation) {
	m.countQuestion()
	m.commandHost.Apply(mutation)
}

func (m *workMeter) countQuestion() {
	m.questions++
	m.limit(m.questions)
}

func (m *workMeter) limit(work uint64) {
	if work > maxStepWork {
		m.h.t.Fatalf("a step does more than %d units of work", maxStepWork)
	}
}

// endStep checks the work of a step. It counts the random numbers by drawing them again.
func (m *workMeter) endStep() {
	work := m.questions + m.h.work() - m.work
	for m.limit(work); m.source != *m.h.node.Random(); m.limit(work) {
		m.source.Uint64()
		work++
	}
	m.questions, m.work = 0, m.h.work()
}

// checkStep runs after each step of n1, from the first command on.
func (r *pairRun) checkStep() {
	r.meter.endStep()
	n := r.node().node
	if err := Inspect(n).Check(); err != nil {
		r.t.Fatalf("%v", err)
	}
	if err := n.checkAllButKeys(); err != nil {
		r.t.Fatalf("%v", err)
	}
}

// checkProhibitions checks a call that has just been sent.
func (r *pairRun) checkProhibitions(call *pairCall) {
	reply, answered := call.result()
	if r.node().node.space.Hides(6) && strings.Contains(reply, slotKey(6)+"hidden") {
		r.t.Fatalf("the reply shows a hidden key: %.200s", reply)
	}
	if !call.of.named || r.lackingState() != "" {
		return
	}
	served := answered && !r.refused(call) && call.of.spec.UsesData()
	wrote := call.wrote && call.of.spec.Flags.Has(command.Write)
	mayBeStale := r.node().node.store.Status.Replica()
	for _, s := range r.states {
		switch {
		case s.forbids >= noAccess && served && !mayBeStale, s.forbids >= noAcknowledgement && wrote && served:
			r.t.Fatalf("the state %s forbids the reply %.200s", s.name, reply)
		case s.forbids >= noWrites && wrote:
			r.t.Fatalf("the state %s forbids a change of the data", s.name)
		}
	}
}

// checkWaiters checks that each blocked client could still be served where it waits.
func (r *pairRun) checkWaiters() {
	n := r.node().node
	if n.ScriptSuspended() || n.store.Status.LacksKeys() || r.manual {
		return
	}
	for _, w := range n.blocking.InOrder() {
		present := false
		for key := range w.Client.KeysOf(&w.Request) {
			_, found := n.space.Peek(w.Request.Slot, key)
			present = present || found
		}
		open, isOpen := n.State().OpenSlotOf(w.Request.Slot)
		owner, _ := n.State().Owner(w.Request.Slot)
		own := r.group.ownShard(0).ID
		createdElsewhere := isOpen && open.Source == own && !present
		inShard := owner.ID == own || (isOpen && open.Target == own)
		if createdElsewhere || !inShard {
			r.t.Fatalf("a client stays blocked in %q, although only another node can serve it", w.Request.Args)
		}
	}
}

// unrest returns why the cluster is not at rest, or "".
func (r *pairRun) unrest() string {
	if r.stopped[0] {
		return ""
	}
	for _, call := range r.calls {
		if _, answered := call.result(); !answered && !call.closed() {
			return fmt.Sprintf("%v has only got %q", call.of, formatReplies(call.h.replies[call.id]))
		}
	}
	for i, h := range r.group.nodes {
		n, own := h.node, r.group.ownShard(i)
		_, open := n.State().OpenSlotOf(5)
		unfinished := len(n.State().Migrations()) > 0 || n.store.Rewriter.Progress().Running || Inspect(n).RepliesWait()
		degraded := open || !n.Serving() || len(own.InSync) < len(own.Members)
		if unfinished || (degraded && !r.cases[0].disrupts) {
			return fmt.Sprintf("n%d is not at rest (-v shows its log): %+v", i+1, n.store.Status)
		}
		primary := r.nodeWithID(own.Primary)
		if slices.Contains(own.InSync, n.ID()) && n.space.Digest() != primary.space.Digest() {
			return fmt.Sprintf("n%d has other data than its primary", i+1)
		}
	}
	return ""
}

func (r *pairRun) nodeWithID(id topology.NodeID) *Node {
	return r.group.nodes[slices.IndexFunc(r.group.nodes, func(h *harness) bool { return h.node.ID() == id })].node
}

// result returns the replies to the request, and whether all have arrived.
func (c *pairCall) result() (replies string, answered bool) {
	all := formatReplies(c.h.replies[c.id])
	if len(all) < len(c.commands) {
		return "", false
	}
	return strings.Join(all[c.preamble:], ", "), true
}

// history is the Observer of n1. It records the order in which things took effect.
type history struct {
	run    *pairRun
	events []event
}

// An event is the writing of the keys, an attempt to execute a call, or a deletion that the node has
// made on its own.
type event struct {
	fills   bool
	call    *pairCall
	deleted string
	// evictions is the node's count before the event. An eviction is counted after its deletion.
	evictions uint64
}

func (h *history) add(e event) {
	e.evictions = h.run.node().node.counters.EvictedKeys
	h.events = append(h.events, e)
}

func (h *history) Executed(client ClientID, ordinal uint64) {
	if call := h.run.byClient[client]; call != nil && ordinal == uint64(len(call.commands)) {
		h.add(event{call: call})
	}
}

func (h *history) Applied(client ClientID, ordinal uint64, mutation *keyspace.Mutation) {
	if call := h.run.byClient[client]; call != nil {
		call.wrote = true
	}
	if ordinal == 0 && mutation.Kind == keyspace.Delete {
		h.add(event{deleted: string(mutation.Key)})
	}
}

func (*history) Decided(topology.Command, *topology.State, *topology.State) {}

// judge checks a run that has come to rest.
func (r *pairRun) judge() {
	if r.stopped[0] {
		return
	}
	r.checkWaiters()
	for i, h := range r.group.nodes {
		if err := h.node.Check(); err != nil {
			r.t.Fatalf("n%d: %v", i+1, err)
		}
		r.checkLog(i)
	}
	if r.cases[0].destroys {
		return
	}
	single, changed := r.replay()
	r.compareKeys(single.node)
	r.checkNotified(changed)
}

// checkLog checks that a node would have the same keys after a restart.
func (r *pairRun) checkLog(i int) {
	h := r.group.nodes[i]
	if !h.node.DataLog().IsOpen() {
		return
	}
	loaded := keyspace.New(1)
	replay := shard.NewReplay(loaded)
	for at := max(h.dataReleased, 1); at <= uint64(len(h.data)); at++ {
		if err := replay.Read(at, []byte(h.data[at-1])); err != nil {
			r.t.Fatalf("the data log of n%d: %v", i+1, err)
		}
	}
	if _, err := replay.End(uint64(len(h.data))); err != nil || loaded.Digest() != h.node.space.Digest() {
		r.t.Fatalf("the data log of n%d has %d keys, and the node %d, or others; error %v", i+1, loaded.Len(), h.node.space.Len(), err)
	}
}

// refused reports whether a call got an error that one of the states explains.
func (r *pairRun) refused(call *pairCall) bool {
	reply, _ := call.result()
	writes := !call.of.spec.Flags.Has(command.ReadOnly) || slices.Contains(r.waiters, call)
	if slices.Contains(r.waiters, call) && call.of.disrupts && isError(reply) {
		return true // the command may have begun another state
	}
	for _, s := range r.states {
		allowed := s.refuses
		if writes {
			allowed = slices.Concat(allowed, s.refusesWrites)
		}
		if slices.ContainsFunc(allowed, func(code string) bool { return hasError(reply, code) }) {
			return true
		}
	}
	return false
}

// hasError reports whether replies have an error with a code, also as the reason for an EXECABORT.
func hasError(replies, code string) bool {
	return strings.Contains(replies, "-"+code) || strings.Contains(replies, "because of: "+code)
}

// replay runs the history on a single node, and compares the replies. It returns that node, and the
// keys that the cases have changed.
func (r *pairRun) replay() (single *harness, changed map[string]bool) {
	options := pairOptions()
	options.DataLog, options.Settings.AppendOnly, options.ScriptSlice = false, false, 0
	single, changed = openHarness(r.t, options), map[string]bool{}
	r.history.add(event{})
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
	if r.refused(call) || (isWaiter && !answered) || (!isWaiter && (!c.named || c.spec == migrateSpec)) {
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
		if value, found := single.space.Peek(5, []byte(words[1])); found && value.Type() == awaited[words[0]] && !value.Expired(single.Wall()) {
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

// checkNotified checks that the watchers and the listeners have learned of the changed keys.
func (r *pairRun) checkNotified(changed map[string]bool) {
	for _, watcher := range r.watchers {
		reply, _ := watcher.result()
		if reply != "OK" || watcher.closed() || !slices.ContainsFunc(watcher.of.keyNames(), func(key string) bool { return changed[key] }) {
			continue
		}
		r.read(watcher.shardClient)
		if got := r.ask(watcher.shardClient, "MULTI, EXEC"); got == "OK, []" {
			r.t.Fatalf("%v changes a watched key, but the transaction runs", watcher.of)
		}
	}
	for _, l := range r.listeners {
		heard := l.h.replies[l.id]
		if l.closed() || strings.Contains(heard, "invalidate\r\n_\r\n") {
			continue
		}
		for _, c := range r.cases {
			for _, key := range c.keyNames() {
				if changed[key] && l.keys[key] && !strings.Contains(heard, key) {
					r.t.Fatalf("%v changes %s, but a client that listens does not learn of it", c, key)
				}
			}
		}
	}
}
