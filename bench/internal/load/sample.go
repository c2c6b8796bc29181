package load

import (
	"context"
	"slices"
	"time"

	"github.com/ember-cluster/ember/bench/internal/server"
)

// Sample is one run of a load against one server.
type Sample struct {
	Rate      float64       // requests per second
	Processor time.Duration // the server's CPU time per request
	P50, P99  time.Duration // latency as the client saw it
	Requests  int
}

// Load is something that can be run against a server.
type Load interface {
	Run(ctx context.Context, s *server.Server) (Sample, error)
}

// measure calls run, which also returns its number of requests, and adds the server's CPU time per
// request to the sample.
func measure(s *server.Server, run func() (Sample, int, error)) (Sample, error) {
	before, err := s.ProcessorTime()
	if err != nil {
		return Sample{}, err
	}
	result, requests, err := run()
	if err != nil {
		return Sample{}, err
	}
	after, err := s.ProcessorTime()
	if err != nil {
		return Sample{}, err
	}
	result.Requests = requests
	result.Processor = (after - before) / time.Duration(max(requests, 1))
	return result, nil
}

// percentile returns the nearest-rank percentile of sorted values.
func percentile(sorted []time.Duration, hundredths int) time.Duration {
	if len(sorted) == 0 {
		return 0
	}
	rank := (len(sorted)*hundredths + 99) / 100
	return sorted[max(rank, 1)-1]
}

// summarize returns the Sample for a run that took the given time. It sorts latencies.
func summarize(latencies []time.Duration, took time.Duration) Sample {
	slices.Sort(latencies)
	return Sample{
		Rate: float64(len(latencies)) / took.Seconds(),
		P50:  percentile(latencies, 50),
		P99:  percentile(latencies, 99),
	}
}
