package client

import (
	"errors"
	"fmt"
	"strings"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/sim/cluster/internal/workload"
)

// quit is the side task for workload.InputQuit.
type quit struct {
	Side
	args []string
}

func (p Parsers) parseQuit(args []string) (SideTask, error) {
	if len(args) == 0 {
		return nil, errors.New("quit takes a command to send before QUIT")
	}
	switch args[0] {
	case workload.InputScan, workload.InputHalfCommand, workload.InputQuit, workload.InputCache, workload.InputListen:
		return nil, fmt.Errorf("%q cannot be sent before QUIT", args)
	}
	return &quit{args: args}, p.Validate(args)
}

// Start sends both commands. It then reserves the connection, so that other tasks open a new one.
func (q *quit) Start() {
	c := q.client
	first := c.newTask(q.args)
	first.target = c.target(&task{slot: first.slot, keyed: first.keyed}) // never the primary port
	q.UseShared(first.target)
	c.start(first)
	q.Ask(q.awaitClose, "QUIT")
	q.conn.reserve()
}

// awaitClose makes the client wait for the connection to close, with no further reply.
func (q *quit) awaitClose(reply *resp.Value) {
	q.answered = func(reply *resp.Value) { q.CannotUse(reply, "QUIT") }
	if string(reply.Str) != "OK" {
		q.CannotUse(reply, "QUIT")
		return
	}
	q.conn.await(q.client, q.task)
}

func (q *quit) Describe() string { return "sends " + strings.Join(q.args, " ") + " and QUIT" }
