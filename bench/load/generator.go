package load

import (
	"context"
	"time"

	"github.com/ember-cluster/ember/bench/server"
)

// Generator is a single-threaded load of one command with random numbers.
type Generator struct {
	Command     Command
	Numbers     int // distinct random numbers, starting at 0
	Connections int
	// Pipeline is the number of requests that a connection sends before it waits, in a closed loop.
	Pipeline int
	// A positive Rate selects an open loop, which sends Rate requests per second, round-robin over
	// the connections, regardless of the replies.
	Rate float64
	// Duration is how long requests are sent.
	Duration time.Duration
}

// Run implements Load.
func (g Generator) Run(ctx context.Context, s *server.Server) (Sample, error) {
	return measure(s, func() (Sample, int, error) {
		latencies, took, err := g.run(ctx, s.Port)
		if err != nil {
			return Sample{}, 0, err
		}
		return summarize(latencies, took), len(latencies), nil
	})
}
