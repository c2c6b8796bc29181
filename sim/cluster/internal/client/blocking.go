package client

import (
	"errors"
	"slices"
	"strconv"
	"time"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/respconn"
	"github.com/ember-cluster/ember/transport"
)

// A blocking command such as BLPOP gets an exclusive connection, and the client continues with
// other operations. A nil reply means that nothing was available when the timeout expired, so the
// history treats the operation as called at that time.

// connectionFor returns the connection for a task's next attempt.
func (c *client) connectionFor(t *task, address transport.Address) *connection {
	if !t.blocks() {
		return c.connectionTo(address, purpose{})
	}
	return c.reserveConnection(address)
}

// minWait returns the minimum time between the operation's call and a nil reply.
func (op *Operation) minWait(drift time.Duration) time.Duration {
	if !op.blocking || op.timeout == 0 || op.unblocked {
		return 0
	}
	last := op.Attempts[len(op.Attempts)-1].At - op.Call
	return last + op.timeout - op.timeout*drift/1_000_000
}

// clientID returns the connection's ID from the reply to HELLO.
func clientID(hello *resp.Value) int64 {
	for i := 0; i+1 < len(hello.Array); i += 2 {
		if string(hello.Array[i].Str) == "id" {
			return hello.Array[i+1].Int
		}
	}
	return 0
}

// unblock is a side task that ends one of the client's own blocked commands, from another
// connection:
//
//	1.5s input client-1 CLIENT UNBLOCK TIMEOUT
//	1.5s input client-1 CLIENT UNBLOCK ERROR
type unblock struct {
	Side
	how string
	// address and id identify the connection. When the command arrives, another command may be
	// blocked there or, after a restart, the ID may belong to another client.
	address transport.Address
	id      int64
	// until is the time of the reply. Without one, the command may arrive at any later time.
	until  time.Duration
	answer string
}

func parseUnblock(args []string) (SideTask, error) {
	if len(args) != 3 || (args[2] != "TIMEOUT" && args[2] != "ERROR") {
		return nil, errors.New("CLIENT UNBLOCK takes TIMEOUT or ERROR")
	}
	return &unblock{how: args[2]}, nil
}

func (u *unblock) Start() {
	for _, conn := range u.client.connections {
		if conn.id == 0 || len(conn.waiting) != 1 || conn.waiting[0].task == nil || !conn.waiting[0].task.blocks() {
			continue
		}
		u.address = conn.address
		u.id = conn.id
		u.until = sim.Never
		u.client.group.unblocks = append(u.client.group.unblocks, u)
		u.UseShared(conn.address)
		u.Ask(u.unblocked, "CLIENT", "UNBLOCK", strconv.FormatInt(conn.id, 10), u.how)
		return
	}
	u.Finish()
}

func (u *unblock) unblocked(reply *resp.Value) {
	u.answer = respconn.Model(reply).String()
	if reply.Kind != resp.KindInteger {
		u.CannotUse(reply, "CLIENT", "UNBLOCK")
	}
	u.until = u.Env.Now()
	u.Finish()
}

func (u *unblock) Describe() string { return "CLIENT UNBLOCK " + u.how + " → " + u.answer }

// mayHaveUnblocked reports whether a CLIENT UNBLOCK may have ended the command sent on conn at the
// given time.
func (g *Group) mayHaveUnblocked(conn *connection, sent time.Duration) bool {
	return slices.ContainsFunc(g.unblocks, func(u *unblock) bool {
		// The ID of a connection to the primary port changes with the primary.
		return ((u.address == conn.address && u.id == conn.id) || conn.leg != nil) && u.until >= sent
	})
}
