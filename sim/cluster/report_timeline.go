package cluster

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/workload"
)

// moment is one line of a story.
type moment struct {
	at   time.Duration
	text string
}

// Story tells a run in the order in which it happened, for people: who there is, what went wrong when, what each operation was
// answered, and how it ended. It is meant for short runs: a line per fault and operation.
func (r *Result) Story() string {
	c := r.Cluster
	moments := slices.Concat(c.faultMoments(), c.halfMoments(), r.History.moments())
	slices.SortStableFunc(moments, func(a, b moment) int { return cmp.Compare(a.at, b.at) })
	var b strings.Builder
	for i, node := range c.Config.Nodes {
		fmt.Fprintf(&b, "%s %s\n", nodeName(node.Number), c.describeStart(i))
	}
	for _, m := range moments {
		fmt.Fprintf(&b, "%12v  %s\n", m.at, m.text)
	}
	return b.String() + r.Ending()
}

// describeStart says what a node is at the start.
func (c *Cluster) describeStart(index int) string {
	switch node := c.Config.Nodes[index]; {
	case node.Empty:
		return "is new"
	case node.Follows > 0:
		return "is a replica of " + nodeName(node.Follows)
	}
	own, _ := c.state.ShardOf(c.ids[index])
	return "serves " + describeSlots(c.state.SlotsOf(own.ID))
}

func describeSlots(set slots.Set) string {
	if set.Empty() {
		return "no slots"
	}
	return "slots " + set.String()
}

// faultMoments are the beginnings and ends of the faults of the plan, and the healing of the world.
func (c *Cluster) faultMoments() []moment {
	healed := min(c.Config.Chaos, c.World.Now())
	moments := []moment{{healed, "the world is healed"}}
	for _, f := range c.plan.Faults {
		if f.At > healed {
			continue
		}
		_, text, _ := strings.Cut(f.String(), " ")
		moments = append(moments, moment{f.At, text})
		if end := f.At + f.For; f.For > 0 && end < healed {
			moments = append(moments, moment{end, fmt.Sprintf("%v of %s ends", f.Kind, strings.Join(f.Hosts, ","))})
		}
	}
	return moments
}

// halfMoments are the commands that clients began and never ended.
func (c *Cluster) halfMoments() []moment {
	var moments []moment
	for _, in := range c.plan.Inputs {
		if in.Args[0] == workload.InputHalfCommand && in.At <= c.World.Now() {
			moments = append(moments, moment{in.At, in.Host + " sends " + in.Args[1] + " bytes of a command that never ends"})
		}
	}
	return moments
}

// brief returns arguments of which the long ones are cut.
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

// moments are the calls of all operations, scans and errands, and the commands of operators, with what came of them.
func (h *History) moments() []moment {
	moments := make([]moment, len(h.Operations))
	for _, s := range h.scans {
		moments = append(moments, moment{s.call, s.describe()})
	}
	for _, e := range h.errands {
		moments = append(moments, moment{e.call, e.describe()})
	}
	for i := range h.orders {
		moments = append(moments, moment{h.orders[i].at, h.orders[i].describe()})
	}
	for i, op := range h.Operations {
		line := sim.Input{Host: clientName(op.Client), Args: brief(op.Args)}.String()
		_, line, _ = strings.Cut(line, " input ")
		moments[i] = moment{op.Call, line + " → " + op.describeOutcome()}
	}
	return moments
}

func (op *Operation) describeOutcome() string {
	switch op.Outcome {
	case Answered:
		return fmt.Sprintf("%v, at %v", op.Reply, op.Return)
	case Refused:
		return fmt.Sprintf("refused, at %v", op.Return)
	case Unknown:
		return "no answer"
	}
	return "waits"
}
