package search

import (
	"cmp"
	"slices"
	"time"
)

// Service has the main figures of what the clients of a run got.
type Service struct {
	LongestOutage  time.Duration `json:"longest_outage_ns"`
	MedianLatency  time.Duration `json:"median_latency_ns"`
	P99Latency     time.Duration `json:"p99_latency_ns"`
	Requests       int           `json:"requests"`
	Failed         int           `json:"failed"`
	Redirects      int           `json:"redirects"`
	PrimaryChanges int           `json:"primary_changes"`
}

// WorstServed returns the runs that have measured their service, in descending order of a figure.
// They have only Seed, Mix and Service.
func (t *Tally) WorstServed(figure func(*Service) int64) []Run {
	return slices.SortedFunc(slices.Values(t.served), func(a, b Run) int {
		return cmp.Or(cmp.Compare(figure(&b.Service), figure(&a.Service)), cmp.Compare(a.Seed, b.Seed))
	})
}
