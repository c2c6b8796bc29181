package main

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/ember-cluster/ember/bench/internal/load"
	"github.com/ember-cluster/ember/bench/internal/server"
)

// way is one way to a primary.
type way struct {
	name string
	contender
	primary *server.Server
}

// run is contender.run, and also returns the primary's own CPU time per request.
func (w way) run(ctx context.Context, l load.Load) (sample load.Sample, primary time.Duration, err error) {
	before, err := w.primary.ProcessorTime()
	if err != nil {
		return sample, 0, err
	}
	if sample, err = w.contender.run(ctx, l); err != nil {
		return sample, 0, w.nodes[0].Explain(err)
	}
	after, err := w.primary.ProcessorTime()
	return sample, (after - before) / time.Duration(max(sample.Requests, 1)), err
}

// wayThrough returns the way through one of the ports of a shard's nodes.
func wayThrough(name string, ports []*server.Server, node int) way {
	return way{name, contender{nodes: slices.Concat(ports[node:], ports[:node])}, ports[0]}
}

// relay measures what the primary port and TLS between nodes cost. Its shares are relative to the
// primary's client port in a shard with a cluster secret. Only embernode has these features.
func (b *bench) relay(ctx context.Context) ([]row, error) {
	column := slices.Index(b.servers, server.Ember)
	if column < 0 {
		return nil, nil
	}
	sealed, err := b.fleet.StartStandalone(ctx, false)
	if err != nil {
		return nil, err
	}
	defer server.StopAll(sealed.Nodes)
	secured, err := b.fleet.StartStandalone(ctx, true)
	if err != nil {
		return nil, err
	}
	defer server.StopAll(secured.Nodes)
	b.versions[server.Ember] = sealed.Nodes[0].Version
	ways := []way{
		wayThrough("client port", sealed.Nodes, 0),
		wayThrough("primary port of the primary", sealed.PrimaryPorts, 0),
		wayThrough("primary port of a replica", sealed.PrimaryPorts, 1),
		wayThrough("client port, tls-cluster", secured.Nodes, 0),
		wayThrough("primary port of a replica, tls-cluster", secured.PrimaryPorts, 1),
	}
	for _, primary := range []*server.Server{sealed.Nodes[0], secured.Nodes[0]} {
		if err := primary.Fill(ctx, server.Strings(b.keys, b.valueSize, 0)); err != nil {
			return nil, err
		}
	}
	var rows []row
	alone := load.Benchmark{Command: []string{"get"}, Connections: 1, Pipeline: 1, Keys: b.keys, Requests: max(b.requests/4, 1)}
	for _, t := range []trial{
		{"GET P=1", b.closedLoop(b.keys, 1, "get")}, {"SET P=1", b.closedLoop(b.keys, 1, "set")},
		{"GET P=16", b.closedLoop(b.keys, 16, "get")}, {"SET P=16", b.closedLoop(b.keys, 16, "set")},
		{testOneConnection, alone},
	} {
		fmt.Fprintln(b.log, t.test)
		costs, err := b.measureWays(ctx, ways, t.load)
		if err != nil {
			return nil, err
		}
		for i, w := range ways {
			add := func(f figure, values []float64) {
				columns := make([][]float64, len(b.servers))
				columns[column] = values
				rows = append(rows, newRow(t.test+", "+w.name, f, columns))
			}
			if i == 0 {
				add(processor, costs[0].total)
			} else {
				add(processorShare, ratios(costs[i].total, costs[0].total))
				add(primaryShare, ratios(costs[i].primary, costs[0].primary))
			}
			if t.test == testOneConnection {
				add(roundTrip, costs[i].latency)
			}
		}
	}
	return rows, nil
}

// testOneConnection shows the latency of the hop, because its requests never wait for others.
const testOneConnection = "GET on one connection"

// wayCosts has the figures of each round for one way, in microseconds per request.
type wayCosts struct{ total, primary, latency []float64 }

// measureWays runs a load through one way after the other in each round.
func (b *bench) measureWays(ctx context.Context, ways []way, l load.Load) ([]wayCosts, error) {
	costs := make([]wayCosts, len(ways))
	for range b.repeats {
		for i, w := range ways {
			sample, primary, err := w.run(ctx, l)
			if err != nil {
				return nil, err
			}
			c := &costs[i]
			c.total = append(c.total, microseconds(sample.Processor))
			c.primary = append(c.primary, microseconds(primary))
			c.latency = append(c.latency, microseconds(sample.P50))
		}
	}
	return costs, nil
}

// ratios divides the figure of each round by that of the direct way in the same round.
func ratios(figures, direct []float64) (shares []float64) {
	for round := range figures {
		shares = append(shares, ratio(figures[round], direct[round]))
	}
	return shares
}
