package client

import (
	"fmt"
	"strings"

	"github.com/ember-cluster/ember/sim/cluster/internal/env"
	"github.com/ember-cluster/ember/sim/cluster/internal/workload"
	"github.com/ember-cluster/ember/sim/view"
)

// Operations implements view.Requester.
func (c *client) Operations() int { return len(c.history.byClient[c.number]) }

// Operation implements view.Requester.
func (c *client) Operation(number int) view.Operation {
	return show(c.env, c.history.byClient[c.number][number])
}

func show(e *env.Env, op *Operation) view.Operation {
	shown := view.Operation{
		ID: op.ID, Call: op.Call, Return: op.Return, Outcome: shownOutcomes[op.Outcome], Request: strings.Join(op.Args, " "),
	}
	if op.Outcome == Answered {
		shown.Reply = op.Reply.String()
	}
	for i := range op.Attempts {
		attempt := &op.Attempts[i]
		to := e.Hosts[e.NodeAt(attempt.To())].Name()
		shown.Attempts = append(shown.Attempts, view.Attempt{At: attempt.At, To: to, Answer: attempt.Refusal})
	}
	return shown
}

var shownOutcomes = [...]view.Outcome{
	Pending: view.Pending, Answered: view.Answered, Refused: view.Refused, Unknown: view.Unknown,
}

func (c *client) dump(b *strings.Builder) {
	fmt.Fprintf(b, "%s at %v: %d operations in flight, %d queued, %d delayed, refreshing slot map %v\n",
		c.host.Name(), c.env.Now(), c.inFlight, len(c.queue), len(c.timers), c.refreshing)
	for _, conn := range c.connections {
		fmt.Fprintf(b, "connection %s to %v: %d commands sent, %d unanswered\n",
			conn.name, conn.address, conn.sent, len(conn.waiting))
		for _, w := range conn.waiting {
			if w.task != nil {
				fmt.Fprintf(b, "  %s\n", w.task.describe())
			}
		}
	}
	for _, t := range c.timers {
		fmt.Fprintf(b, "%s, continues at %v\n", t.task.describe(), t.at)
	}
	for _, entry := range c.cache {
		owner := "unknown"
		if entry.Address.IsValid() {
			owner = entry.Address.String()
		}
		fmt.Fprintf(b, "slots %d-%d: %s\n", entry.First, entry.Last, owner)
	}
}

// describe returns a one-line description of the task.
func (t *task) describe() string {
	switch {
	case t.side != nil:
		return describeSideTask(t.side)
	case t.op == nil:
		return "CLUSTER SLOTS"
	}
	return fmt.Sprintf("%q since %v", t.op.Args, t.op.Call)
}

// Requests returns the operations for a story.
func (g *Group) Requests() (requests []view.Request) {
	for _, op := range g.History.Operations {
		requests = append(requests, view.Request{Host: workload.ClientName(op.Client), Operation: show(g.env, op)})
	}
	return requests
}

// Notes returns what the clients have done besides their operations: incomplete commands and side
// tasks.
func (g *Group) Notes() (notes []view.Step) {
	for _, in := range g.env.Facts.Plan.Inputs {
		if in.Args[0] == workload.InputHalfCommand && in.At <= g.env.Now() {
			text := in.Host + " sends " + in.Args[1] + " bytes of an incomplete command"
			notes = append(notes, view.Step{Time: in.At, To: in.Host, Text: text})
		}
	}
	for _, side := range g.History.sideTasks {
		host := workload.ClientName(side.base().client.number)
		notes = append(notes, view.Step{Time: side.base().call, To: host, Text: describeSideTask(side)})
	}
	return notes
}
