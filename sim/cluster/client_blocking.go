package cluster

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/transport"
)

// Some commands keep their client waiting until there is something to answer, such as BLPOP. Each has a connection to itself meanwhile, and the client
// goes on with others. One that has found nothing was answered when its time was over, and found nothing still: by then a node must have served whoever
// waits.

// patienceOf returns for how long a command may keep its client waiting, 0 if there is no end to it. It reports false if it does not.
func patienceOf(row *command.Row, args []string) (time.Duration, bool) {
	if !row.Flags.Has(command.Blocking) {
		return 0, false
	}
	text := args[len(args)-1] + "s"
	switch row.Name {
	case "blmpop", "bzmpop":
		text = args[1] + "s"
	case "xread", "xreadgroup":
		at := slices.IndexFunc(args, func(arg string) bool { return strings.EqualFold(arg, "block") })
		if at < 0 || at+1 == len(args) {
			return 0, false
		}
		text = args[at+1] + "ms"
	}
	patience, err := time.ParseDuration(text)
	return patience, err == nil // else the node will say so
}

// connectionFor returns the connection for the next sending of a task.
func (c *client) connectionFor(t *task, address transport.Address) *connection {
	if !t.waits {
		return c.connectionTo(address)
	}
	conn := c.connectionOfItsOwn(address)
	conn.held = true
	t.op.waits, t.op.patience = true, t.patience
	return conn
}

// hasWaited returns how long the node has waited at least before it gave the operation the answer that there is nothing.
func (op *Operation) hasWaited() time.Duration {
	if !op.waits || op.patience == 0 || op.unblocked {
		return 0
	}
	last := op.Attempts[len(op.Attempts)-1].At - op.Call
	return last + op.patience - op.patience*2*maxDrift/1_000_000
}

// idIn returns the number of a connection, of which the reply to HELLO tells.
func idIn(hello *resp.Value) int64 {
	for i := 0; i+1 < len(hello.Array); i += 2 {
		if string(hello.Array[i].Str) == "id" {
			return hello.Array[i+1].Int
		}
	}
	return 0
}

// unblocking is an errand: the client ends its own waiting, by another connection. It asks for what has waited longest.
//
//	1.5s input client-1 CLIENT UNBLOCK TIMEOUT
//	1.5s input client-1 CLIENT UNBLOCK ERROR
type unblocking struct {
	client int
	how    string
	// It is for the connection that the node at an address knows by an id. By the time it comes there, something else may wait on that connection, or the id
	// may be another client's, behind a restart. It may be under way until it is answered at until, for ever if it is not.
	address transport.Address
	id      int64
	until   time.Duration
	answer  string
}

func parseUnblocking(args []string) (errand, error) {
	if len(args) != 3 || args[2] != "TIMEOUT" && args[2] != "ERROR" {
		return nil, errors.New("a client ends its waiting by CLIENT UNBLOCK TIMEOUT or ERROR")
	}
	return &unblocking{how: args[2]}, nil
}

func (u *unblocking) near() string { return "" }

func (u *unblocking) next(c *client, t *task) {
	u.client = c.number
	for _, conn := range c.connections {
		if conn.id == 0 || len(conn.waiting) != 1 || conn.waiting[0].task == nil || !conn.waiting[0].task.waits {
			continue
		}
		u.address, u.id, u.until = conn.address, conn.id, sim.Never
		c.cluster.unblockings = append(c.cluster.unblockings, u)
		c.connectionTo(conn.address).write(c, c.encode("CLIENT", "UNBLOCK", strconv.FormatInt(conn.id, 10), u.how), t)
		return
	}
	c.endErrand(t, nil)
}

func (u *unblocking) answered(c *client, t *task, reply *resp.Value) {
	if u.answer = c.cluster.history.replies.model(reply).String(); reply.Kind != resp.KindInteger {
		c.cluster.World.Fail(sim.Violation, "reply", fmt.Sprintf("%q is no answer to CLIENT UNBLOCK", u.answer))
	}
	u.until = c.cluster.World.Now()
	c.endErrand(t, nil)
}

// unblocks reports whether a CLIENT UNBLOCK may have ended what was sent on a connection at an instant.
func (c *Cluster) unblocks(conn *connection, sent time.Duration) bool {
	return slices.ContainsFunc(c.unblockings, func(u *unblocking) bool { return u.address == conn.address && u.id == conn.id && u.until >= sent })
}

func (u *unblocking) lost(c *client, t *task) { c.endErrand(t, nil) }

func (u *unblocking) describe() string {
	return fmt.Sprintf("%s CLIENT UNBLOCK %s → %s", clientName(u.client), u.how, u.answer)
}
