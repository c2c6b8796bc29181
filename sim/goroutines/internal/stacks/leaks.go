package stacks

import (
	"slices"
	"strings"
)

// A Leak is a place at which goroutines have been left behind.
type Leak struct {
	// Function is the program's innermost, and Site also has the operation and the line.
	Function, Site string
	// Idle is set if they wait for an event, as a worker without work does: to receive, in a select,
	// or for a Cond or a WaitGroup.
	Idle bool
}

var idleReasons = []string{"chan receive", "select", "sync.Cond.Wait", "sync.WaitGroup.Wait"}

func leakOf(g *goroutine) Leak {
	function, frames := splitStack(g.stack)
	if len(frames) > 0 {
		function = shortName(frames[0].Function)
	}
	isIdle := slices.ContainsFunc(idleReasons, func(reason string) bool { return strings.HasPrefix(g.reason, reason) })
	return Leak{Function: function, Site: CallSite(g.stack), Idle: isIdle}
}

// Leaks returns the places of the goroutines, each once and in the order of their sites.
func (s *Snapshot) Leaks() (leaks []Leak) {
	for _, g := range s.listed {
		leaks = append(leaks, leakOf(g))
	}
	slices.SortFunc(leaks, func(a, b Leak) int { return strings.Compare(a.Site, b.Site) })
	return slices.Compact(leaks)
}

// LeakedAt returns the goroutines whose place counts.
func (s *Snapshot) LeakedAt(counts func(Leak) bool) Snapshot {
	return s.filter(func(g *goroutine) bool { return counts(leakOf(g)) })
}
