package cluster

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/workload"
)

type quitting struct {
	client int
	args   []string
	conn   *connection
	// left is when QUIT was answered, 0 if it was not. Late says that the connection was open still long after that.
	left time.Duration
	late bool
}

func parseQuitting(args []string) (errand, error) {
	switch {
	case len(args) < 2:
		return nil, errors.New("quit takes a command, which comes ahead of it")
	case args[1] == workload.InputScan || args[1] == workload.InputHalfCommand || args[1] == workload.InputQuit || args[1] == workload.InputCache || args[1] == workload.InputListen:
		return nil, fmt.Errorf("%q is no command that a client can send ahead of QUIT", args[1:])
	}
	return &quitting{args: args[1:]}, validateInstruction(args[1:])
}

func (q *quitting) near() string { return "" }

// next sends both. The connection belongs to nobody then, and whoever needs one to the node opens another.
func (q *quitting) next(c *client, t *task) {
	first := c.newTask(q.args)
	first.target = c.target(first)
	q.client, q.conn = c.number, c.connectionTo(first.target)
	c.underWay++
	c.cluster.history.start(first, c.cluster.World.Now())
	c.send(first)
	q.conn.write(c, c.encode("QUIT"), t)
	q.conn.own, q.conn.held = true, true
}

// answered has the client wait until the connection is closed.
func (q *quitting) answered(c *client, t *task, reply *resp.Value) {
	if q.left > 0 || string(reply.Str) != "OK" {
		c.cluster.World.Fail(sim.Violation, "quit", fmt.Sprintf("%v answers %v to QUIT, or behind it", q.conn.address, reply))
		return
	}
	q.left = c.cluster.World.Now()
	q.conn.await(c, t)
}

func (q *quitting) lost(c *client, t *task) {
	q.late = q.left > 0 && c.cluster.World.Now() >= q.left+replyTimeout/2
	c.endErrand(t, nil)
}

func (q *quitting) describe() string {
	return fmt.Sprintf("%s says %s and QUIT", clientName(q.client), strings.Join(q.args, " "))
}
