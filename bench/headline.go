package main

import (
	"context"
	"fmt"
	"slices"

	"github.com/ember-cluster/ember/bench/load"
	"github.com/ember-cluster/ember/bench/server"
)

// headlineSuite is the name of the default suite.
const headlineSuite = "headline"

// headline measures the table at the top of docs/performance.md.
func (b *bench) headline(ctx context.Context) ([]row, error) {
	c, err := findClient(ctx, b.client)
	if err != nil {
		return nil, err
	}
	b.clientVersion = c.version
	fmt.Fprintf(b.log, "client: %s (%s)\n", c.version, c.program)
	var rows []row
	var contenders []contender
	defer func() { stopContenders(contenders) }()
	for i, l := range b.rows {
		if i == 0 || l.replicated != b.rows[i-1].replicated {
			stopContenders(contenders)
			if contenders, err = b.startContenders(ctx, l.replicated); err != nil {
				return nil, err
			}
		}
		fmt.Fprintln(b.log, l.title())
		compare := b.compare
		if l.oneClient {
			compare = b.compareOneClient
		}
		more, err := compare(ctx, b.newHeadlineRun(l, c), contenders)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", l.name, err)
		}
		rows = append(rows, more...)
	}
	return rows, nil
}

// compare returns the rows of one load.
func (b *bench) compare(ctx context.Context, r headlineRun, contenders []contender) ([]row, error) {
	samples, err := b.sample(ctx, r, contenders, nil)
	if err != nil {
		return nil, err
	}
	return sampleRows(r.title(), samples), nil
}

// compareOneClient is like compare, but also measures the floor, and the peers with WAIT 1.
func (b *bench) compareOneClient(ctx context.Context, r headlineRun, contenders []contender) ([]row, error) {
	primary, replica, err := b.fleet.StartFloor(ctx)
	if err != nil {
		return nil, err
	}
	extras := []contender{{nodes: []*server.Server{primary, replica}}}
	defer stopContenders(extras[:1])
	for _, c := range contenders {
		if c.nodes[0].Kind != server.Ember && r.client.sequences {
			c.wait = true
			extras = append(extras, c)
		}
	}
	samples, err := b.sample(ctx, r, contenders, extras)
	if err != nil {
		return nil, err
	}
	plain, floor, waiting := samples[:len(contenders)], samples[len(contenders)], samples[len(contenders)+1:]
	rows := sampleRows(r.title(), plain)
	for i, figure := range sampleRows("", [][]load.Sample{floor}) {
		rows[i].Floor = figure.Values[0]
	}
	if !r.client.sequences {
		fmt.Fprintln(b.log, "skipping the row with WAIT 1, which needs valkey-benchmark 9 or later")
	}
	if len(waiting) == 0 {
		return rows, nil
	}
	for i, kind := range b.servers {
		if kind != server.Ember {
			plain[i], waiting = waiting[0], waiting[1:]
		}
	}
	return append(rows, sampleRows(testWait, plain)...), nil
}

// sample fills the contenders, and then runs the load on them and on the extras in turn. The result
// is indexed by contender, followed by the extras.
func (b *bench) sample(ctx context.Context, r headlineRun, contenders, extras []contender) ([][]load.Sample, error) {
	for _, c := range contenders {
		if err := c.reset(ctx, r.filling()); err != nil {
			return nil, err
		}
	}
	contenders = slices.Concat(contenders, extras)
	// Every contender gets the same number of requests in a round, because the size of its log and
	// of its stream depends on it. A round's rates determine the number in the next round, so that
	// a run lasts --seconds on average. Two short rounds warm up the servers and are not reported.
	const warmUps = 2
	least := 4 * r.connections * r.pipeline
	perSecond := 0.0
	samples := make([][]load.Sample, len(contenders))
	for round := range warmUps + b.repeats {
		duration := b.runLength()
		if round < warmUps {
			duration /= 5
		}
		requests, timePerRequest := max(least, int(perSecond*duration.Seconds())), 0.0
		for i, c := range contenders {
			sample, err := c.run(ctx, r.load(requests, duration, c.wait))
			if err == nil && r.command == "XADD" {
				err = c.reset(ctx, r.filling())
			}
			if err != nil {
				return nil, c.nodes[0].Explain(err)
			}
			// A run of under a millisecond reports an infinite rate.
			sample.Rate = min(sample.Rate, 1000*float64(requests))
			timePerRequest += 1 / sample.Rate / float64(len(contenders))
			if round >= warmUps {
				samples[i] = append(samples[i], sample)
			}
		}
		perSecond = 1 / timePerRequest
	}
	return samples, nil
}
