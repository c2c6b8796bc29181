package client

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/report"
	"github.com/ember-cluster/ember/sim/cluster/internal/workload"
	"github.com/ember-cluster/ember/sim/view"
)

// Operations implements view.Requester.
func (c *client) Operations() int { return len(c.history.byClient[c.number]) }

// Operation implements view.Requester.
func (c *client) Operation(number int) view.Operation {
	op := c.history.byClient[c.number][number]
	shown := view.Operation{
		ID: op.ID, Call: op.Call, Return: op.Return, Outcome: shownOutcomes[op.Outcome], Request: strings.Join(op.Args, " "),
	}
	if op.Outcome == Answered {
		shown.Reply = op.Reply.String()
	}
	for i := range op.Attempts {
		attempt := &op.Attempts[i]
		to := c.env.Hosts[c.env.NodeAt(attempt.To())].Name()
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

// halfCommandLines returns the lines for the incomplete commands that clients sent.
func (g *Group) halfCommandLines() []report.Line {
	var lines []report.Line
	for _, in := range g.env.Facts.Plan.Inputs {
		if in.Args[0] == workload.InputHalfCommand && in.At <= g.env.Now() {
			lines = append(lines, report.Line{At: in.At, Text: in.Host + " sends " + in.Args[1] + " bytes of an incomplete command"})
		}
	}
	return lines
}

// lines returns a line for each operation and side task.
func (h *History) lines() []report.Line {
	lines := make([]report.Line, len(h.Operations))
	for _, side := range h.sideTasks {
		lines = append(lines, report.Line{At: side.base().call, Text: describeSideTask(side)})
	}
	for i, op := range h.Operations {
		line := sim.Input{Host: workload.ClientName(op.Client), Args: brief(op.Args)}.String()
		_, line, _ = strings.Cut(line, " input ")
		lines[i] = report.Line{At: op.Call, Text: line + " → " + op.describeOutcome()}
	}
	return lines
}

// brief returns args with long arguments abbreviated.
func brief(args []string) []string {
	const longest = 60
	cut := slices.Clone(args)
	for i, arg := range cut {
		if len(arg) > longest {
			cut[i] = fmt.Sprintf("%s… (%d bytes)", arg[:longest/2], len(arg))
		}
	}
	return cut
}

func (op *Operation) describeOutcome() string {
	switch op.Outcome {
	case Answered:
		return fmt.Sprintf("%v, at %v", op.Reply, op.Return)
	case Refused:
		return fmt.Sprintf("refused, at %v", op.Return)
	case Unknown:
		return "no reply"
	}
	return "pending"
}
