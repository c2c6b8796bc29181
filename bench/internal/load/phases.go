package load

import (
	"slices"
	"time"
)

// Phases divides a run of Cluster into named parts, to show which has the slow requests. A request
// belongs to the phase in which it was due. The run must begin at least one.
type Phases struct {
	// starts is in the order of time. Several can have the same name.
	starts []phaseStart
	// latencies has those of each phase, sorted, once the run has ended.
	latencies map[string][]time.Duration
	// slow is the p99 of the whole run.
	slow time.Duration
}

type phaseStart struct {
	name string
	at   int64 // in Unix nanoseconds
}

// Begin ends the current phase, and begins or continues the named one.
func (p *Phases) Begin(name string) {
	p.starts = append(p.starts, phaseStart{name, time.Now().UnixNano()})
}

// Tail returns the p99 of a phase, and which share of the run's slowest hundredth it has.
func (p *Phases) Tail(name string) (p99 time.Duration, share float64) {
	countSlow := func(sorted []time.Duration) int {
		first, _ := slices.BinarySearch(sorted, p.slow)
		return len(sorted) - first
	}
	all := 0
	for _, latencies := range p.latencies {
		all += countSlow(latencies)
	}
	return percentile(p.latencies[name], 99), float64(countSlow(p.latencies[name])) / float64(max(all, 1))
}

// timing is when a request was due, and how long it took from then.
type timing struct {
	due     int64 // in Unix nanoseconds, so that the collector need not scan it
	latency time.Duration
}

// record sorts the requests of a run into the phases. slow is their p99.
func (p *Phases) record(requests []timing, slow time.Duration) {
	p.latencies, p.slow = map[string][]time.Duration{}, slow
	for _, r := range requests {
		name := p.starts[0].name
		for _, start := range p.starts {
			if start.at <= r.due {
				name = start.name
			}
		}
		p.latencies[name] = append(p.latencies[name], r.latency)
	}
	for _, latencies := range p.latencies {
		slices.Sort(latencies)
	}
}
