package main

import (
	"context"
	"fmt"
	"os/exec"
	"strconv"
	"time"

	"github.com/ember-cluster/ember/bench/internal/load"
	"github.com/ember-cluster/ember/bench/internal/server"
)

// The tests of the migration suite. The baseline uses redis-cli --cluster reshard in all of them,
// because it has no atomic migration.
const (
	testMoveAtomic = "moving slots at once, idle"
	testMoveByKeys = "moving slots by redis-cli, idle"
	testMoveLoaded = "SET and GET while slots move"
	testMoveLarge  = "SET and GET while a large value moves"
)

// An atomic migration moves movedSlots slots back and forth. A key-by-key migration is slower and
// moves only fewSlots.
const (
	allSlots   = 16384
	movedSlots = allSlots / 4
	fewSlots   = allSlots / 32
)

// largeKey is the key of the large value, which is in the first slot.
const largeKey = "large:7973"

// moveBest migrates up to count of the first slots to the pair's other node, by the server's
// fastest method. It returns the slots per second.
func moveBest(ctx context.Context, p *server.Pair, from, count int) (float64, error) {
	if p.Nodes[0].Kind == server.Ember {
		took, err := p.MoveAtomically(ctx, from, 0, count-1)
		return float64(count) / took.Seconds(), err
	}
	return moveByKeys(ctx, p, from, min(count, fewSlots))
}

// moveByKeys is like moveBest, but always uses redis-cli.
func moveByKeys(ctx context.Context, p *server.Pair, from, count int) (float64, error) {
	took, err := p.MoveByKeys(ctx, from, count)
	return float64(count) / took.Seconds(), err
}

// migration measures the speed of slot migration between two nodes, and its impact on clients.
func (b *bench) migration(ctx context.Context) ([]row, error) {
	if _, err := exec.LookPath("redis-cli"); err != nil {
		return nil, err
	}
	var pairs []*server.Pair
	for _, kind := range b.servers {
		p, err := b.fleet.StartPair(ctx, kind, server.Strings(b.keys, b.valueSize, 0))
		if err != nil {
			return nil, err
		}
		defer p.Stop()
		pairs, b.versions[kind] = append(pairs, p), p.Nodes[0].Version
	}
	var rows []row
	for _, test := range []struct {
		name  string
		move  func(context.Context, *server.Pair, int, int) (float64, error)
		count int
	}{
		{testMoveAtomic, moveBest, movedSlots},
		{testMoveByKeys, moveByKeys, fewSlots},
	} {
		fmt.Fprintln(b.log, test.name)
		speeds, err := interleavePairs(pairs, b.repeats, func(p *server.Pair) (speeds []float64, err error) {
			for from := 0; from < len(p.Nodes) && err == nil; from++ {
				var speed float64
				speed, err = test.move(ctx, p, from, test.count)
				speeds = append(speeds, speed*float64(b.keys)/allSlots)
			}
			return speeds, err
		})
		if err != nil {
			return nil, err
		}
		rows = append(rows, newRow(test.name, moveRate, speeds))
	}
	for _, test := range []func(context.Context, []*server.Pair) ([]row, error){b.movingUnderLoad, b.movingLargeValue} {
		more, err := test(ctx, pairs)
		if err != nil {
			return nil, err
		}
		rows = append(rows, more...)
	}
	return rows, nil
}

// interleavePairs is like interleave, for pairs.
func interleavePairs[T any](pairs []*server.Pair, repeats int, take func(p *server.Pair) ([]T, error)) ([][]T, error) {
	samples := make([][]T, len(pairs))
	for range repeats {
		for i, p := range pairs {
			more, err := take(p)
			if err != nil {
				return nil, p.Nodes[0].Explain(err)
			}
			samples[i] = append(samples[i], more...)
		}
	}
	return samples, nil
}

// impact compares what clients see during an event with what they see without it.
type impact struct {
	rate, p99, longest, longestIdleWait, longestTrip, errors float64
}

// measureImpact runs a load on a server's cluster twice: undisturbed, and during event.
func (b *bench) measureImpact(ctx context.Context, s *server.Server, clients load.Cluster, event func(context.Context) error) (impact, error) {
	quiet, err := clients.Run(ctx, s.Port, b.idle)
	if err != nil {
		return impact{}, err
	}
	busy, err := clients.Run(ctx, s.Port, event)
	return impact{
		rate: ratio(busy.Rate, quiet.Rate), p99: ratio(float64(busy.P99), float64(quiet.P99)), longest: milliseconds(busy.Longest),
		longestIdleWait: milliseconds(quiet.Longest), longestTrip: milliseconds(busy.LongestTrip), errors: float64(busy.Errors),
	}, err
}

// measureMigrationImpact measures the impact of migrating a pair's first slots back and forth.
func (b *bench) measureMigrationImpact(ctx context.Context, p *server.Pair, clients load.Cluster, count int) ([]impact, error) {
	d, err := b.measureImpact(ctx, p.Nodes[0], clients, func(ctx context.Context) (err error) {
		began := time.Now()
		for from := 0; err == nil && (from != 0 || time.Since(began) < b.runLength()); from = 1 - from {
			_, err = moveBest(ctx, p, from, count)
		}
		return err
	})
	return []impact{d}, err
}

// idle waits for the length of a run.
func (b *bench) idle(ctx context.Context) error {
	select {
	case <-time.After(b.runLength()):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// halfLoad returns a load at half the maximum throughput of a server's cluster.
func (b *bench) halfLoad(ctx context.Context, s *server.Server) (load.Cluster, error) {
	clients := load.Cluster{Keys: b.keys, ValueSize: b.valueSize, Connections: b.connections}
	most, err := clients.Run(ctx, s.Port, b.idle)
	clients.Rate = most.Rate / 2
	return clients, err
}

func impactRows(test string, samples [][]impact) []row {
	return []row{
		newRow(test, rateShare, pick(samples, func(d impact) float64 { return d.rate })),
		newRow(test, p99Share, pick(samples, func(d impact) float64 { return d.p99 })),
		newRow(test, longestWait, pick(samples, func(d impact) float64 { return d.longest })),
		newRow(test, longestIdleWait, pick(samples, func(d impact) float64 { return d.longestIdleWait })),
		newRow(test, longestTrip, pick(samples, func(d impact) float64 { return d.longestTrip })),
		newRow(test, errorReplies, pick(samples, func(d impact) float64 { return d.errors })),
	}
}

// movingUnderLoad moves slots while clients use all keys.
func (b *bench) movingUnderLoad(ctx context.Context, pairs []*server.Pair) ([]row, error) {
	fmt.Fprintln(b.log, testMoveLoaded)
	began := time.Now()
	samples, err := interleavePairs(pairs, b.repeats, func(p *server.Pair) ([]impact, error) {
		clients, err := b.halfLoad(ctx, p.Nodes[0])
		if err != nil {
			return nil, err
		}
		return b.measureMigrationImpact(ctx, p, clients, movedSlots)
	})
	if err != nil {
		return nil, err
	}
	freezes, err := interleavePairs(pairs, 1, func(p *server.Pair) ([]float64, error) { return freezesOf(ctx, p, began) })
	return append(impactRows(testMoveLoaded, samples), newRow(testMoveLoaded, freezeTime, freezes)), err
}

// freezesOf returns how long each migration since the given time blocked its slots. Only embernode
// reports that.
func freezesOf(ctx context.Context, p *server.Pair, since time.Time) ([]float64, error) {
	if p.Nodes[0].Kind != server.Ember {
		return nil, nil
	}
	forth, err := p.Nodes[0].Freezes(ctx, since)
	if err != nil {
		return nil, err
	}
	back, err := p.Nodes[1].Freezes(ctx, since)
	return append(forth, back...), err
}

// movingLargeValue moves the slot of a large value while clients use other keys.
func (b *bench) movingLargeValue(ctx context.Context, pairs []*server.Pair) ([]row, error) {
	fmt.Fprintln(b.log, testMoveLarge)
	for _, p := range pairs {
		if _, err := p.Nodes[0].Call(ctx, "SETRANGE", largeKey, strconv.Itoa(b.largeValue<<20-1), "x"); err != nil {
			return nil, err
		}
	}
	clients := load.Cluster{Keys: b.keys, ValueSize: b.valueSize, Connections: b.connections, Rate: lightRate}
	samples, err := interleavePairs(pairs, b.repeats, func(p *server.Pair) ([]impact, error) { return b.measureMigrationImpact(ctx, p, clients, 1) })
	return impactRows(testMoveLarge, samples), err
}

// lightRate is a load, in requests per second, that leaves the CPUs mostly idle, so that any
// latency comes from the large value.
const lightRate = 5000
