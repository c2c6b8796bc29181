package core

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/store/datalog"
	"github.com/ember-cluster/ember/core/store/keyspace"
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
	replay := datalog.NewReplay(loaded)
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
