// Package routing holds each node to the rules of routing in package spec. It judges every command
// when the node executes or redirects it, because the reply may wait while the node's view changes.
// A redirect that leaves the node must be one that was judged. notices.go checks the push SMIGRATED.
//
// The requests come from the bytes of the clients' connections. The view is the node's own, which
// may be out of date. Package configuration checks that raft has committed it, and package clients
// that it does not send a client in circles.
//
// Three facts are the node's own word: whether a target is importing, what the source has told it
// about a key, and whether a replica can serve reads. For the TRYAGAIN of a script, a flush or a
// snapshot, the check knows only that such a command may get one.
package routing

import (
	"slices"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim/cluster/internal/check/monitor"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/internal/spec"
)

const check = "redirect"

// Watch subscribes the check to a run.
func Watch(cluster *monitor.Cluster) {
	opened := new(cluster.InitiallyOpen)
	var committed []*topology.State
	cluster.Committed.Subscribe(func(change *facts.Change) { committed = append(committed, change.Before) })
	cluster.Watched.Subscribe(func(m *monitor.Monitor) {
		b := &boot{Monitor: m, opened: opened, committed: &committed, connections: map[core.ClientID]*connection{}}
		if m.Run.Databases > 0 {
			m.Redirects.Subscribe(b.checkStandalone)
			return
		}
		b.handovers.watch(m.Node)
		m.StepBegins.Subscribe(b.readInput)
		m.Executes.Subscribe(b.executes)
		m.Refuses.Subscribe(b.refuses)
		m.Redirects.Subscribe(b.checkSent)
		m.Effect.Subscribe(b.checkNotices)
		m.Stepped.Call(b.recordState)
	})
}

// boot checks the routing of one boot.
type boot struct {
	*monitor.Monitor
	// opened has the slots that were open at first, or that a client has asked to open.
	opened      *slots.Set
	connections map[core.ClientID]*connection
	handovers   handovers
	// held has the configurations that the node has had between steps, oldest first, and committed
	// those that any raft group has replaced.
	held      []*topology.State
	committed *[]*topology.State
}

// executes judges a command that the node is about to execute. A blocked command is judged only the
// first time, because the node also reports its timeout as an execution.
func (b *boot) executes(e *facts.Execution) {
	conn := b.connections[e.Client]
	if conn == nil || e.Ordinal <= conn.handled {
		return
	}
	r := conn.next(e.Ordinal)
	later := expected{ordinal: e.Ordinal, mayGiveUp: r.MayGiveUp}
	if r.Kind == spec.ScansSlot {
		later.scans = append(later.scans, scan{*r, b.viewOf(r)})
	} else {
		b.judge(conn, "", false)
	}
	for _, queued := range conn.session.Queued() {
		if r.Name == "exec" && queued.Kind == spec.ScansSlot {
			inner := spec.Request{Command: queued}
			later.scans = append(later.scans, scan{inner, b.viewOf(&inner)})
		}
	}
	if later.mayGiveUp || len(later.scans) > 0 {
		conn.expected = append(conn.expected, later)
	}
	conn.session.Execute(r.Command)
}

// refuses judges a refusal. It may end a command that has blocked.
func (b *boot) refuses(refusal facts.Refusal) {
	conn := b.connections[refusal.Client]
	if conn == nil {
		return
	}
	hasBlocked := refusal.Ordinal <= conn.handled
	if !hasBlocked {
		conn.next(refusal.Ordinal)
	}
	if text := refusal.Err.Error(); spec.RedirectKind(text) >= 0 {
		b.count(text)
		b.judge(conn, text, hasBlocked)
		conn.expected = append(conn.expected, expected{ordinal: refusal.Ordinal, redirect: text})
	}
	if !hasBlocked {
		conn.session.Refuse(conn.latest.Command)
	}
}

// judge judges the redirect of a connection's latest command, or its execution if that is empty.
func (b *boot) judge(conn *connection, redirect string, hasBlocked bool) {
	verdict := func(r *spec.Request) error {
		view := b.viewOf(r)
		view.Closing = view.Closing || (hasBlocked && !b.Serving())
		if redirect == "" && b.mayHaveEvicted(r, &view) {
			return nil
		}
		return r.Judge(redirect, b.opened, &view)
	}
	err := verdict(&conn.latest)
	explains := func(r spec.Request) bool { return verdict(&r) == nil }
	if err != nil && !slices.ContainsFunc(conn.session.Alternatives(conn.latest.Command), explains) {
		b.fail(&conn.latest, redirect, err)
	}
}

func (b *boot) fail(r *spec.Request, redirect string, reason error) {
	if redirect == "" {
		b.Failf(check, "executes %s %q, but %v", r.Name, r.Keys, reason)
	} else {
		b.Failf(check, "answers %s %q with %q, but %v", r.Name, r.Keys, redirect, reason)
	}
}

func (b *boot) count(redirect string) {
	if kind := spec.RedirectKind(redirect); kind >= 0 {
		b.Run.RedirectsJudged[kind]++
	}
}

// checkSent checks a redirect that leaves the node.
func (b *boot) checkSent(sent monitor.Redirect) {
	conn := b.connections[sent.Client]
	if conn == nil {
		return
	}
	conn.expected = slices.DeleteFunc(conn.expected, func(e expected) bool { return e.ordinal < sent.Ordinal })
	var e expected
	if len(conn.expected) > 0 && conn.expected[0].ordinal == sent.Ordinal {
		e = conn.expected[0]
	}
	switch {
	case sent.Text == e.redirect:
	case e.mayGiveUp && isTryAgain(sent.Text):
		b.count(sent.Text)
	case len(e.scans) > 0:
		b.count(sent.Text)
		// A transaction may have several, of which one must explain the reply.
		verdict := func(s scan) error { return s.request.Judge(sent.Text, b.opened, &s.view) }
		if !slices.ContainsFunc(e.scans, func(s scan) bool { return verdict(s) == nil }) {
			b.fail(&e.scans[0].request, sent.Text, verdict(e.scans[0]))
		}
	default:
		b.Failf(check, "answers %s with %q, but has not routed it so", sent.Command, sent.Text)
	}
}

// checkStandalone checks a redirect in standalone mode, which has no routing. Only a script may
// give up there.
func (b *boot) checkStandalone(sent monitor.Redirect) {
	b.count(sent.Text)
	if !isTryAgain(sent.Text) || !(sent.Command == "exec" || mayGiveUp(sent.Command)) {
		b.Failf(check, "answers %s with %q in standalone mode", sent.Command, sent.Text)
	}
}

func isTryAgain(redirect string) bool {
	return spec.RedirectKinds[spec.RedirectKind(redirect)] == spec.TryAgain
}
