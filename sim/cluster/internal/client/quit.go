package client

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/sim/cluster/internal/workload"
)

// quit is the side task for workload.InputQuit.
type quit struct {
	client int
	args   []string
	conn   *connection
	// answeredAt is when QUIT was answered, or 0.
	answeredAt time.Duration
}

func parseQuit(args []string) (sideTask, error) {
	switch {
	case len(args) < 2:
		return nil, errors.New("quit takes a command to send before QUIT")
	case args[1] == workload.InputScan, args[1] == workload.InputHalfCommand, args[1] == workload.InputQuit,
		args[1] == workload.InputCache, args[1] == workload.InputListen:
		return nil, fmt.Errorf("%q cannot be sent before QUIT", args[1:])
	}
	return &quit{args: args[1:]}, ValidateInput(args[1:])
}

func (q *quit) routingKey() string { return "" }

// next sends both commands. It then reserves the connection, so that other tasks open a new one.
func (q *quit) next(c *client, t *task) {
	first := c.newTask(q.args)
	first.target = c.target(&task{slot: first.slot, keyed: first.keyed}) // never the primary port
	q.client = c.number
	q.conn = c.connectionTo(first.target)
	c.inFlight++
	c.history.start(first, c.env.Now())
	c.send(first)
	q.conn.write(c, c.encode("QUIT"), t)
	q.conn.exclusive = true
	q.conn.inUse = true
}

// answered makes the client wait for the connection to close.
func (q *quit) answered(c *client, t *task, reply *resp.Value) {
	if q.answeredAt > 0 || string(reply.Str) != "OK" {
		c.cannotUse(q.conn.address, reply, "QUIT")
		return
	}
	q.answeredAt = c.env.Now()
	q.conn.await(c, t)
}

func (q *quit) lost(c *client, t *task) { c.endSideTask(t, nil) }

func (q *quit) describe() string {
	return fmt.Sprintf("%s sends %s and QUIT", clientName(q.client), strings.Join(q.args, " "))
}
