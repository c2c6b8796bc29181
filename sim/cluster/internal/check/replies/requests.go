package replies

import (
	"bytes"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/sim/cluster/internal/check/monitor"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/tap"
)

// This file reads the clients' connections, and pairs each reply with its command.

type tappedConnection struct {
	tap.Connection
	// requests are the unanswered commands, and answered counts those before them.
	requests []request
	answered uint64
	// queued sums up the commands since MULTI.
	queued request
	// database is the one that the latest SELECT has named.
	database int
	// draining is set while the node waits for the driver to report that output has drained, and
	// quit once it has answered QUIT.
	draining, quit bool
}

// request is a command that the node has received.
type request struct {
	spec *command.Spec
	keys []string
	slot slots.Slot
	// called is the command that a script calls on keys that it has not declared, or nil.
	called *request
	// database is that of the connection when the command arrived.
	database int
	// anyEntry is set for an XREAD that any entry of its stream satisfies.
	anyEntry bool
	// usesData is set if the command reads or writes data, and usesAll if it may read any key.
	usesData, usesAll bool
	// takeover is set for CLUSTER FAILOVER TAKEOVER.
	takeover bool
	// after counts the mutations before the command arrived.
	after uint64
	// executions counts how often the node has executed it. A blocking command is retried.
	executions int
	// timeout is that of a blocking command, or 0. It counts from executedAt, the node's time at
	// the first execution.
	timeout, executedAt time.Duration

	// The remaining fields describe the last execution.

	// shows is the last mutation that the reply reveals, and wrote is set if the command made it.
	shows monitor.WriteTime
	wrote bool
	// showsKeys is the last earlier mutation of the keys that it names.
	showsKeys monitor.WriteTime
	// hidden is the write of the expiry floor that the reply reveals. revivable is set if the
	// command has hidden an expired key that the floor does not cover.
	hidden    monitor.WriteTime
	revivable bool
	// stale says why the node must not have read its data, or is empty.
	stale string
	// confirmers are the in-sync members under read-consistency quorum. Before the node replies,
	// each replica among them must have answered a beacon that is later than stamp.
	confirmers []wire.NodeID
	stamp      time.Duration
	// changes is the count of changes of the settings.
	changes int
	// suspected is a reason to answer the blocked command, or "". The node has had it since an
	// earlier step.
	suspected string
	// delayed is set if a transfer has kept the blocked command from a ready key. It then also
	// waits for whatever holds new writes, such as a pause.
	delayed bool
}

func (b *boot) beginStep(step *facts.Step) {
	switch e := step.Event.(type) {
	case *core.ClientBatch:
		for _, input := range e.Inputs {
			b.readRequests(input.Client, input.Bytes)
		}
	case *core.ClientOpened:
		for len(b.connections) <= int(e.Client) {
			b.connections = append(b.connections, nil)
		}
		b.connections[e.Client] = &tappedConnection{}
		if e.Session != "" {
			b.connections[e.Client] = b.moved.resume(e.Session, b.Writes.Last.Count)
		}
		if e.Trusted { // it is the driver, whose dump describes its node, even a deposed primary
			b.close(e.Client)
		}
	case *core.ClientDrained:
		if conn := b.connections[e.Client]; conn != nil {
			conn.draining = false
		}
	case *core.ClientClosed:
		b.closed = b.connections[e.Client]
		b.close(e.Client)
	}
}

func (b *boot) checkEffect(effect *core.Effect) {
	switch effect.Kind {
	case core.Reply, core.ReplyAndDrain:
		if conn := b.connections[effect.Client]; conn != nil && effect.Kind == core.ReplyAndDrain {
			conn.draining = true
		}
		b.readReplies(effect.Client, effect.Bytes)
		b.checkNotified(effect.Client, effect.Bytes)
	case core.ReturnClient:
		b.moved.suspend(string(effect.Bytes), b.closed)
	case core.CloseClient:
		b.close(effect.Client)
	}
}

func (b *boot) close(client core.ClientID) {
	b.connections[client] = nil
	b.forgetSubscriber(client)
}

// dataSlot returns the slot in which the node keeps a command's keys now.
func (b *boot) dataSlot(r *request) slots.Slot {
	if b.Run.Databases > 0 {
		return b.Space().DatabaseSlot(r.database)
	}
	return r.slot
}

// request returns the unanswered command with an ordinal, or nil.
func (b *boot) request(client core.ClientID, ordinal uint64) *request {
	if ordinal == 0 || int(client) >= len(b.connections) || b.connections[client] == nil {
		return nil
	}
	if conn := b.connections[client]; ordinal > conn.answered && ordinal-conn.answered <= uint64(len(conn.requests)) {
		return &conn.requests[ordinal-conn.answered-1]
	}
	return nil
}

// readRequests records the commands in a client's input.
func (b *boot) readRequests(client core.ClientID, data []byte) {
	conn := b.connections[client]
	if conn == nil {
		return
	}
	conn.Requests(data, func(args [][]byte) {
		r := requestOf(args)
		if b.Run.Databases > 0 {
			r.slot = 0 // that of database 0
		}
		r.database = conn.database
		switch name := r.name(); {
		case name == "select" && len(args) == 2:
			conn.database, _ = strconv.Atoi(string(args[1]))
		case isUnpaired(name, args):
			b.close(client) // commands and replies no longer correspond
			b.recordSubscriber(client, &r, args[len(args)-1])
		case name == "multi":
			conn.queued = request{}
		case name == "exec":
			r.keys = conn.queued.keys
			r.slot = conn.queued.slot
			r.usesData = conn.queued.usesData
			r.usesAll = conn.queued.usesAll
		case r.usesData && len(conn.queued.keys) < maxQueuedKeys:
			q := &conn.queued
			q.usesData = true
			q.usesAll = q.usesAll || r.usesAll
			if len(r.keys) > 0 {
				q.keys = append(q.keys, r.keys...)
				q.slot = r.slot
			}
		}
		r.after = b.Writes.Last.Count
		conn.requests = append(conn.requests, r)
	})
}

// isUnpaired reports whether a node need not send exactly one reply for each command after this
// one.
func isUnpaired(name string, args [][]byte) bool {
	if name == "replconf" { // the options that precede a snapshot are answered
		return len(args) > 1 && bytes.HasSuffix(bytes.ToLower(args[1]), []byte("ack"))
	}
	return strings.HasSuffix(name, "subscribe") || name == "monitor" || name == "client|reply" || name == "psync"
}

// maxQueuedKeys bounds the keys that are collected for EXEC, also outside a transaction.
const maxQueuedKeys = 64

func requestOf(args [][]byte) (r request) {
	r.spec = command.Resolve(args)
	if r.spec == nil {
		return r
	}
	if r.spec.Flags.Has(command.Blocking) {
		r.timeout, _ = facts.BlockTimeout(r.spec, facts.Words(args))
	}
	r.called = calledBy(r.spec, args)
	r.anyEntry = r.spec.Name == "xread" && string(args[len(args)-1]) == "0-0"
	script := strings.HasPrefix(r.spec.Name, "eval") || strings.HasPrefix(r.spec.Name, "fcall")
	r.takeover = r.spec.Name == "cluster|failover" && bytes.EqualFold(args[len(args)-1], []byte("takeover"))
	if name := r.spec.Name; name == "function|list" || name == "function|dump" {
		r.usesData = true // the libraries are replicated
		return r
	}
	if r.spec.Name == "clusterscan" && len(args) > 1 && string(args[1]) == "0" {
		return r // the reply is only the first cursor
	}
	if r.spec.Name == "sync" {
		r.usesData = true
		r.usesAll = true
		return r
	}
	if r.spec.Flags.Has(command.PubSub) || (r.spec.Flags&(command.ReadOnly|command.Write) == 0 && !script) {
		return r
	}
	keys, _ := r.spec.KeyPositions(args)
	for i := range keys.Count {
		r.keys = append(r.keys, string(args[keys.At(i)]))
	}
	if keys.Count > 0 {
		r.slot = slots.Of(args[keys.First])
	}
	r.usesAll = keys.Count == 0 && !script
	r.usesData = keys.Count > 0 || !strings.HasPrefix(r.spec.Name, "eval") ||
		(len(args) > 1 && bytes.Contains(args[1], []byte("redis.call")))
	return r
}

// calledBy returns the command that a script without declared keys calls, or nil. Only a script
// whose arguments are one command is known to call that.
func calledBy(spec *command.Spec, args [][]byte) *request {
	isEval := spec.Name == "eval" || spec.Name == "eval_ro"
	if !isEval || len(args) < 5 || string(args[2]) != "0" {
		return nil
	}
	if called := requestOf(args[3:]); len(called.keys) > 0 {
		return &called
	}
	return nil
}

func (r *request) name() string {
	if r.spec == nil {
		return ""
	}
	return r.spec.Name
}

// readReplies checks the replies in a client's output.
func (b *boot) readReplies(client core.ClientID, data []byte) {
	conn := b.connections[client]
	if conn == nil {
		return
	}
	if last := len(conn.requests) - 1; last >= 0 && conn.requests[last].name() == "sync" {
		var file bool
		data, _, file = bytes.Cut(data, []byte("$EOF:"))
		if file {
			defer b.close(client) // the rest is not RESP
		}
	}
	answered := 0
	conn.Replies(data, func(reply *resp.Value) {
		if answered < len(conn.requests) { // otherwise it is a protocol error
			b.reportRedirects(client, conn.answered+uint64(answered)+1, &conn.requests[answered], reply)
			b.checkReply(&conn.requests[answered], reply)
			conn.quit = conn.quit || (conn.requests[answered].name() == "quit" && !reply.IsError())
			answered++
		}
	})
	conn.requests = slices.Delete(conn.requests, 0, answered)
	conn.answered += uint64(answered)
}
