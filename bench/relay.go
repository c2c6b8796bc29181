package main

import (
	"context"
	"fmt"
	"slices"

	"github.com/ember-cluster/ember/bench/load"
	"github.com/ember-cluster/ember/bench/server"
)

// way is one way to a primary.
type way struct {
	name string
	contender
}

// wayThrough returns the way through one of the ports of a shard's nodes.
func wayThrough(name string, ports []*server.Server, node int) way {
	return way{name, contender{nodes: slices.Concat(ports[node:], ports[:node])}}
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
	for _, t := range []trial{
		{"GET P=1", b.closedLoop(b.keys, 1, "get")}, {"SET P=1", b.closedLoop(b.keys, 1, "set")},
		{"GET P=16", b.closedLoop(b.keys, 16, "get")}, {"SET P=16", b.closedLoop(b.keys, 16, "set")},
	} {
		fmt.Fprintln(b.log, t.test)
		samples := make([][]load.Sample, len(ways))
		for range b.repeats {
			for i, w := range ways {
				sample, err := w.run(ctx, t.load)
				if err != nil {
					return nil, w.nodes[0].Explain(err)
				}
				samples[i] = append(samples[i], sample)
			}
		}
		costs := pick(samples, func(s load.Sample) float64 { return microseconds(s.Processor) })
		add := func(w way, f figure, values []float64) {
			columns := make([][]float64, len(b.servers))
			columns[column] = values
			rows = append(rows, newRow(t.test+", "+w.name, f, columns))
		}
		add(ways[0], processor, costs[0])
		for i := 1; i < len(ways); i++ {
			for round, direct := range costs[0] {
				costs[i][round] = ratio(costs[i][round], direct)
			}
			add(ways[i], processorShare, costs[i])
		}
	}
	return rows, nil
}
