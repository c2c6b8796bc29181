package client

import (
	"bytes"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/redirect"
	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/linearizability"
	"github.com/ember-cluster/ember/sim/cluster/internal/respconn"
)

// maxWatchRetries limits the retries of a transaction whose watched keys have changed.
const maxWatchRetries = 3

// transaction is a task of several commands. A transaction with WATCH has an exclusive connection,
// because watches belong to the connection. It sends WATCH and a read, waits for the replies, and
// then sends the rest.
//
//	ahead: WATCH, read ──reply──► block: MULTI, commands, EXEC ──► reply ──► done, or retry on nil
//	  └── lost, refused ──► retry   └── refused, moved ──► retry     lost ──► unknown
type transaction struct {
	ahead, block pipeline
	round        int // retries so far because a watched key changed
	// isAhead is set while ahead, not block, is in flight.
	isAhead bool
	// missing counts the outstanding replies to that part.
	missing int
	// conn is the exclusive connection, if any.
	conn   *connection
	asking bool
	// multiKeyWatch is set if the transaction uses WATCH and has several keys. ASK locates the keys
	// of only one command, so such a transaction waits for the migration to end.
	multiKeyWatch bool
	// scriptAt is the index of scriptBefore among the queued commands, or -1.
	scriptAt int
	// read is the reply to the read after WATCH.
	read linearizability.Reply
	// refusal is the first error for which IsRefusal is true.
	refusal []byte
}

// pipeline is a sequence of encoded commands.
type pipeline struct {
	encoded []byte
	ends    []int // end offset of each command
}

func (p *pipeline) add(args ...string) {
	p.encoded = resp.AppendCommand(p.encoded, args...)
	p.ends = append(p.ends, len(p.encoded))
}

// newTransaction returns the task for a transaction.
func (c *client) newTransaction(args []string) (*task, error) {
	split, err := linearizability.SplitTransaction(args)
	if err != nil {
		return nil, err
	}
	x := &transaction{}
	t := c.taskOf(args)
	t.transaction = x
	t.op.readOnly = true
	runs := !split.Discarded
	add := func(p *pipeline, args []string) {
		spec := c.recordKeys(t, args)
		switch {
		case spec == nil || !spec.ArityFits(len(args)):
			runs = false
		case !spec.Flags.Has(command.ReadOnly):
			t.op.readOnly = false
		}
		p.add(args...)
	}
	if split.Watch != nil {
		x.ahead.add(split.Watch...)
		add(&x.ahead, split.Read)
	}
	end := "EXEC"
	if split.Discarded {
		end = "DISCARD"
	}
	x.block.add("MULTI")
	x.scriptAt = c.drawScriptAt(len(split.Commands))
	for i, args := range split.Commands {
		if i == x.scriptAt {
			x.block.add(scriptBefore(args)...)
		}
		add(&x.block, args)
	}
	x.block.add(end)
	t.op.readOnly = t.op.readOnly || !runs
	x.multiKeyWatch = split.Watch != nil && severalKeys(split)
	return t, nil
}

// severalKeys reports whether a transaction with WATCH names more than one distinct key.
func severalKeys(t linearizability.Transaction) bool {
	keys := slices.Clone(t.Watch[1:])
	for _, args := range t.Commands {
		_, named := resolve(args)
		keys = append(keys, named...)
	}
	return len(slices.Compact(keys)) > 1
}

// sendTransaction sends a transaction from its beginning.
func (c *client) sendTransaction(t *task) {
	x := t.transaction
	x.isAhead = x.ahead.ends != nil
	target := c.target(t)
	x.asking = t.takeRedirect()
	x.refusal = nil
	if !x.isAhead {
		c.sendPart(c.connectionTo(target, purpose{}), t, &x.block)
		return
	}
	x.conn = c.reserveConnection(target)
	c.sendPart(x.conn, t, &x.ahead)
}

// sendPart sends one of the two parts. ASKING applies to one command, or to a whole MULTI block.
// The bytes are split at a random command, so that other clients' commands can come in between. On
// an exclusive connection the client often waits before it sends the last command.
func (c *client) sendPart(conn *connection, t *task, p *pipeline) {
	x := t.transaction
	x.missing = len(p.ends)
	draw := c.random.At(c.env.Now())
	cut, delays := draw.IntN(len(p.ends)), x.conn != nil && !x.isAhead && draw.Chance(random.Million/4)
	start := 0
	for i, end := range p.ends {
		ask := x.asking && (x.isAhead || i == 0)
		if ask {
			conn.write(c, nil, "ASKING")
		}
		conn.expect(c, t)
		switch last := i == len(p.ends)-1; {
		case last && delays:
			rest := p.encoded[start:end]
			c.after(draw.Exponential(200*time.Millisecond), t, func() {
				if !conn.dropped {
					conn.Send(rest)
				}
			})
		case ask || i == cut || last:
			conn.Send(p.encoded[start:end])
			start = end
		}
	}
	t.op.Attempts = append(t.op.Attempts, Attempt{At: c.env.Now(), log: conn.log, Ordinal: conn.sent, Ahead: x.isAhead})
}

// transactionReply handles the reply to one command of a transaction.
func (c *client) transactionReply(conn *connection, t *task, reply *resp.Value) {
	x := t.transaction
	x.missing--
	reason, refused := refusalOf(reply)
	if refused && x.refusal == nil {
		x.refusal = bytes.Clone(reason)
	}
	switch {
	case x.missing > 0:
		c.expectQueued(conn, t, reply)
	case x.isAhead:
		c.readAhead(conn, t, reply, refused)
	default:
		c.transactionEnded(conn, t, reply, refused)
		if conn.selected {
			c.closeConnection(conn)
		}
	}
}

// execAbortPrefix precedes the reason in the reply to a refused EXEC.
const execAbortPrefix = "EXECABORT Transaction discarded because of: "

// refusalOf returns the error text if the reply is a refusal; see IsRefusal.
func refusalOf(reply *resp.Value) (reason []byte, ok bool) {
	if !reply.IsError() {
		return nil, false
	}
	reason = bytes.TrimPrefix(reply.Str, []byte(execAbortPrefix))
	return reason, IsRefusal(reason)
}

// expectQueued reads the reply to a command other than the last. Unless it is an error, it must be
// OK for MULTI and WATCH, and QUEUED for the rest.
func (c *client) expectQueued(conn *connection, t *task, reply *resp.Value) {
	x := t.transaction
	want := "QUEUED"
	if x.isAhead || x.missing == len(x.block.ends)-1 {
		want = "OK"
	}
	if !reply.IsError() && !(reply.Kind == resp.KindSimple && string(reply.Str) == want) {
		c.cannotUse(conn.address, reply, t.op.Args...)
	}
}

// readAhead handles the reply to the read after WATCH. It continues with MULTI unless the node
// refused a command.
func (c *client) readAhead(conn *connection, t *task, reply *resp.Value, refused bool) {
	x := t.transaction
	if x.refusal != nil {
		attempt := t.lastAttempt()
		attempt.Harmless = refused
		attempt.Refusal = string(x.refusal)
		conn.write(c, nil, "UNWATCH")
		x.release()
		c.retryTransaction(conn, t)
		return
	}
	x.read = respconn.Model(reply)
	x.isAhead = false
	c.sendPart(conn, t, &x.block)
}

// transactionEnded handles the reply to EXEC or DISCARD.
func (c *client) transactionEnded(conn *connection, t *task, reply *resp.Value, refused bool) {
	x := t.transaction
	x.release()
	attempt := t.lastAttempt()
	attempt.Harmless = refused
	attempt.Idle = !refused && reply.Kind != resp.KindArray
	attempt.Refusal = string(x.refusal)
	if t.op.crossSlot {
		c.crossSlotEnded(conn, t, reply)
		return
	}
	if x.refusal != nil {
		if reply.Kind == resp.KindArray {
			c.cannotUse(conn.address, reply, t.op.Args...)
		}
		c.retryTransaction(conn, t)
		return
	}
	x.refusal = x.removeScript(reply)
	if x.refusal != nil {
		attempt.Idle = true
		attempt.Refusal = string(x.refusal)
		c.retryTransaction(conn, t)
		return
	}
	end, args := respconn.Model(reply), t.op.Args
	if t.op.composed != nil {
		c.composedAnswered(conn, t, end)
		return
	}
	if x.ahead.ends == nil {
		c.finishWith(t, end)
		return
	}
	c.finishWith(t, linearizability.Reply{Kind: linearizability.Array, Items: []linearizability.Reply{x.read, end}})
	if end.Kind == linearizability.Nil && x.round < maxWatchRetries {
		next := c.newTask(args)
		next.transaction.round = x.round + 1
		c.queue = slices.Insert(c.queue, 0, next)
	}
}

// crossSlotEnded handles the last reply of a transaction with keys in several slots. It must not
// have run, even if one node owns all those slots.
func (c *client) crossSlotEnded(conn *connection, t *task, reply *resp.Value) {
	if reply.Kind == resp.KindArray {
		c.cannotUse(conn.address, reply, t.op.Args...)
	}
	attempt := t.lastAttempt()
	attempt.Harmless = false
	attempt.Idle = true
	attempt.Refusal = "" // it is not retried
	c.finishWith(t, respconn.Model(reply))
}

// retryTransaction handles a refused transaction.
func (c *client) retryTransaction(conn *connection, t *task) {
	to, ok := redirect.Parse(t.transaction.refusal)
	if ok && to.Kind == redirect.KindAsk && t.transaction.multiKeyWatch {
		c.retryUpTo(t, maxSplitRetries)
		return
	}
	c.handleRefusal(conn, t, t.transaction.refusal)
}

// release releases the transaction's exclusive connection.
func (x *transaction) release() {
	if x.conn != nil {
		x.conn.inUse = false
		x.conn = nil
	}
}
