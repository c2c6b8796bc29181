package load

import (
	"context"
	"errors"
	"time"

	"github.com/ember-cluster/ember/bench/internal/server"
)

// Generator is a single-threaded load of one command with random numbers. It uses a server's TLS
// port if there is one, and is then not single-threaded.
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
	// Reconnect opens a new connection for each pipeline. It needs a server with TLS.
	Reconnect bool
}

// Run implements Load.
func (g Generator) Run(ctx context.Context, s *server.Server) (Sample, error) {
	return measure(s, func() (Sample, int, error) {
		latencies, took, err := g.runOn(ctx, s)
		if err != nil {
			return Sample{}, 0, err
		}
		return summarize(latencies, took), len(latencies), nil
	})
}

func (g Generator) runOn(ctx context.Context, s *server.Server) (latencies []time.Duration, took time.Duration, err error) {
	switch {
	case s.TLSPort != 0:
		return g.runTLS(ctx, s)
	case g.Reconnect || s.Password != "":
		return nil, 0, errors.New("the generator reconnects and authenticates only with TLS")
	}
	return g.run(ctx, s.Port)
}
