package main

import (
	"context"
	"fmt"
	"strings"

	"github.com/ember-cluster/ember/bench/internal/load"
	"github.com/ember-cluster/ember/bench/internal/server"
)

// offeredPercents are the loads of the offered suite, in percent of the baseline's maximum.
var offeredPercents = []int{10, 50, 80}

// offered measures latency under an open loop. It measures the baseline's maximum throughput
// without pipelining, and offers the same shares of it to every server. One client does both, so
// that it can keep up with the rates.
func (b *bench) offered(ctx context.Context) ([]row, error) {
	servers, err := b.start(ctx, server.Strings(b.keys, b.valueSize, 0))
	if err != nil {
		return nil, err
	}
	defer server.StopAll(servers)
	key, value := "key:"+load.RandomNumber, strings.Repeat("y", b.valueSize)
	var rows []row
	for _, command := range [][]string{{"SET", key, value}, {"GET", key}} {
		generator := load.Generator{
			Command: load.NewCommand(command...), Numbers: b.keys, Connections: b.connections, Pipeline: 1, Duration: b.runLength(),
		}
		closed, err := interleave(ctx, servers[:1], b.repeats, generator.Run)
		if err != nil {
			return nil, err
		}
		maximum := summarize(pick(closed, func(s load.Sample) float64 { return s.Rate })[0]).Median
		for _, percent := range offeredPercents {
			generator.Rate = maximum * float64(percent) / 100
			name := fmt.Sprintf("%s at %d%% of the maximum", command[0], percent)
			fmt.Fprintf(b.log, "%s: %s requests/s\n", name, thousands(int64(generator.Rate)))
			samples, err := interleave(ctx, servers, b.repeats, generator.Run)
			if err != nil {
				return nil, err
			}
			rows = append(rows, sampleRows(name, samples)...)
		}
	}
	return rows, nil
}
