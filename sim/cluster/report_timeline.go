package cluster

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/layout"
	"github.com/ember-cluster/ember/sim/cluster/internal/workload"
)

// timelineLine is one line of a timeline.
type timelineLine struct {
	at   time.Duration
	text string
}

// Timeline returns the run as text, in order of time: the nodes, the faults, each operation with
// its reply, and the verdict. It has a line for each fault and operation, so it suits short runs.
func (r *Result) Timeline() string {
	c := r.Cluster
	lines := slices.Concat(c.faultLines(), c.halfCommandLines(), r.History.lines())
	for _, m := range c.milestones.all {
		lines = append(lines, timelineLine{m.End, m.Text})
	}
	slices.SortStableFunc(lines, func(a, b timelineLine) int { return cmp.Compare(a.at, b.at) })
	var b strings.Builder
	for i, node := range c.Config.Nodes {
		fmt.Fprintf(&b, "%s %s\n", layout.NodeName(node.Number), c.describeStart(i))
	}
	for _, m := range lines {
		fmt.Fprintf(&b, "%12v  %s\n", m.at, m.text)
	}
	return b.String() + r.Ending()
}

// describeStart describes a node's initial role.
func (c *Cluster) describeStart(index int) string {
	switch node := c.Config.Nodes[index]; {
	case node.Empty:
		return "is new"
	case node.Follows > 0:
		return "is a replica of " + layout.NodeName(node.Follows)
	}
	own, _ := c.env.Initial.ShardOf(c.env.IDs[index])
	return "serves " + describeSlots(c.env.Initial.SlotsOf(own.ID))
}

func describeSlots(set slots.Set) string {
	if set.Empty() {
		return "no slots"
	}
	return "slots " + set.String()
}

// faultLines returns the lines for the start and end of each fault, and for the heal.
func (c *Cluster) faultLines() []timelineLine {
	healed := min(c.env.Chaos+c.heldFor, c.World.Now())
	lines := []timelineLine{{healed, "the world is healed"}}
	for _, f := range c.facts.Plan.Faults {
		if f.At > healed {
			continue
		}
		_, text, _ := strings.Cut(f.String(), " ")
		lines = append(lines, timelineLine{f.At, text})
		if end := f.At + f.For; f.For > 0 && end < healed {
			lines = append(lines, timelineLine{end, fmt.Sprintf("%v of %s ends", f.Kind, strings.Join(f.Hosts, ","))})
		}
	}
	return lines
}

// halfCommandLines returns the lines for the incomplete commands that clients sent.
func (c *Cluster) halfCommandLines() []timelineLine {
	var lines []timelineLine
	for _, in := range c.facts.Plan.Inputs {
		if in.Args[0] == workload.InputHalfCommand && in.At <= c.World.Now() {
			lines = append(lines, timelineLine{in.At, in.Host + " sends " + in.Args[1] + " bytes of an incomplete command"})
		}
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

// lines returns a line for each operation, scan, side task and operator command.
func (h *History) lines() []timelineLine {
	lines := make([]timelineLine, len(h.Operations))
	for _, s := range h.scans {
		lines = append(lines, timelineLine{s.call, s.describe()})
	}
	for _, e := range h.sideTasks {
		lines = append(lines, timelineLine{e.call, e.describe()})
	}
	for i := range h.commands {
		lines = append(lines, timelineLine{h.commands[i].at, h.commands[i].describe()})
	}
	for i, op := range h.Operations {
		line := sim.Input{Host: clientName(op.Client), Args: brief(op.Args)}.String()
		_, line, _ = strings.Cut(line, " input ")
		lines[i] = timelineLine{op.Call, line + " → " + op.describeOutcome()}
	}
	return lines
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
