package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/env"
	"github.com/ember-cluster/ember/sim/cluster/internal/layout"
)

// Line is one line of a timeline.
type Line struct {
	At   time.Duration
	Text string
}

// Timeline returns a run as text: the nodes, and then in order of time the faults, the actors'
// lines and the milestones.
func Timeline(e *env.Env, healed time.Duration, actions []Line, m *Milestones) string {
	lines := append(faultLines(e.Facts.Plan, healed), actions...)
	for _, milestone := range m.all {
		lines = append(lines, Line{milestone.End, milestone.Text})
	}
	slices.SortStableFunc(lines, func(a, b Line) int { return cmp.Compare(a.At, b.At) })
	var b strings.Builder
	for i, host := range e.Hosts {
		fmt.Fprintf(&b, "%s %s\n", host.Name(), describeStart(e.Layout, i))
	}
	for _, line := range lines {
		fmt.Fprintf(&b, "%12v  %s\n", line.At, line.Text)
	}
	return b.String()
}

// describeStart describes a node's initial role.
func describeStart(l *layout.Layout, index int) string {
	switch node := l.Planned[index]; {
	case node.Empty:
		return "is new"
	case node.Follows > 0:
		return "is a replica of " + layout.NodeName(node.Follows)
	}
	own, _ := l.Initial.ShardOf(l.IDs[index])
	if set := l.Initial.SlotsOf(own.ID); !set.Empty() {
		return "serves slots " + set.String()
	}
	return "serves no slots"
}

// faultLines returns the lines for the start and end of each fault, and for the heal.
func faultLines(plan *sim.Plan, healed time.Duration) []Line {
	lines := []Line{{healed, "the world is healed"}}
	for _, f := range plan.Faults {
		if f.At > healed {
			continue
		}
		_, text, _ := strings.Cut(f.String(), " ")
		lines = append(lines, Line{f.At, text})
		if end := f.At + f.For; f.For > 0 && end < healed {
			lines = append(lines, Line{end, fmt.Sprintf("%v of %s ends", f.Kind, strings.Join(f.Hosts, ","))})
		}
	}
	return lines
}
