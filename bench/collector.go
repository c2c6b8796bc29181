package main

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/ember-cluster/ember/bench/internal/load"
	"github.com/ember-cluster/ember/bench/internal/server"
)

// The collector suite uses collectorKeysFactor times as many keys as --keys.
const collectorKeysFactor = 5

// gcSample describes the garbage collector's work during one run.
type gcSample struct{ share, longest, cycles float64 }

// collector measures only embernode, because the other servers have no garbage collector.
func (b *bench) collector(ctx context.Context) ([]row, error) {
	place := slices.Index(b.servers, server.Ember)
	if place < 0 {
		return nil, nil
	}
	keys := collectorKeysFactor * b.keys
	filling := server.Strings(keys, b.valueSize, 0)
	fmt.Fprintln(b.log, filling.Name)
	started, err := b.fleet.StartAll(ctx, []string{server.Ember}, filling)
	if err != nil {
		return nil, err
	}
	defer server.StopAll(started)
	b.versions[server.Ember] = started[0].Version
	samples, err := interleave(ctx, started, b.repeats, func(ctx context.Context, s *server.Server) (gcSample, error) {
		return b.collect(ctx, s, keys)
	})
	if err != nil {
		return nil, err
	}
	all := make([][]gcSample, len(b.servers))
	all[place] = samples[0]
	name := "SET P=16 with " + thousands(int64(keys)) + " keys"
	return []row{
		newRow(name, collectorCycles, pick(all, func(c gcSample) float64 { return c.cycles })),
		newRow(name, collectorCPUShare, pick(all, func(c gcSample) float64 { return c.share })),
		newRow(name, longestPause, pick(all, func(c gcSample) float64 { return c.longest })),
	}, nil
}

// collect runs a write load. It forces one collection halfway through, so that there is a pause to
// measure even if the node produces too little garbage to need one.
func (b *bench) collect(ctx context.Context, s *server.Server, keys int) (gcSample, error) {
	writes := load.Generator{
		Command: load.NewCommand("SET", "key:"+load.RandomNumber, fmt.Sprintf("%0*d", b.valueSize, 0)), Numbers: keys,
		Connections: b.connections, Pipeline: 16, Duration: b.runLength(),
	}
	before, err := s.ReadCollector(ctx)
	if err != nil {
		return gcSample{}, err
	}
	start, err := s.ProcessorTime()
	if err != nil {
		return gcSample{}, err
	}
	asked := make(chan error, 1)
	go func() {
		select {
		case <-time.After(b.runLength() / 2):
			asked <- s.Collect(ctx)
		case <-ctx.Done():
			asked <- ctx.Err()
		}
	}()
	if _, err := writes.Run(ctx, s); err != nil {
		return gcSample{}, err
	}
	if err := <-asked; err != nil {
		return gcSample{}, err
	}
	end, err := s.ProcessorTime()
	if err != nil {
		return gcSample{}, err
	}
	after, err := s.ReadCollector(ctx)
	return gcSample{
		share:   100 * ratio(float64(after.Processor-before.Processor), float64(end-start)),
		longest: milliseconds(after.LongestPause(before)),
		cycles:  float64(after.Cycles - before.Cycles),
	}, err
}
