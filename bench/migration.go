package main

import (
	"context"
	"fmt"
	"os/exec"
	"strconv"
	"time"

	"github.com/ember-cluster/ember/bench/load"
	"github.com/ember-cluster/ember/bench/server"
)

// The tests of the suite migration. The baseline moves slots by redis-cli --cluster reshard in all of them, for it has no other way.
const (
	testMoveAtOnce = "moving slots at once, idle"
	testMoveByKeys = "moving slots by redis-cli, idle"
	testMoveLoaded = "SET and GET while slots move"
	testMoveLarge  = "SET and GET while a large value moves"
)

// allSlots is how many slots there are. movedSlots of them move to and fro at once, or fewSlots one by one, each of which takes its time.
const (
	allSlots   = 16384
	movedSlots = allSlots / 4
	fewSlots   = allSlots / 32
)

// largeKey is the key of the large value, which is in the first slot.
const largeKey = "large:7973"

// moveBest moves some of the first slots of a pair from a node to the other one as the kind of server does it best. It returns the slots a second.
func moveBest(ctx context.Context, p *server.Pair, from, count int) (float64, error) {
	if p.Nodes[0].Kind == server.Ember {
		took, err := p.MoveAtOnce(ctx, from, 0, count-1)
		return float64(count) / took.Seconds(), err
	}
	return moveByKeys(ctx, p, from, min(count, fewSlots))
}

// moveByKeys does it by redis-cli.
func moveByKeys(ctx context.Context, p *server.Pair, from, count int) (float64, error) {
	took, err := p.MoveByKeys(ctx, from, count)
	return float64(count) / took.Seconds(), err
}

// migration measures how fast slots move between two nodes, and what clients notice of it.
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
		{testMoveAtOnce, moveBest, movedSlots},
		{testMoveByKeys, moveByKeys, fewSlots},
	} {
		fmt.Fprintln(b.log, test.name)
		speeds, err := inTurns(pairs, b.repeats, func(p *server.Pair) (speeds []float64, err error) {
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

// inTurns takes samples of the pairs in turns.
func inTurns[T any](pairs []*server.Pair, repeats int, take func(p *server.Pair) ([]T, error)) ([][]T, error) {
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

// disturbance is what clients see while something happens, beside what they see while nothing does.
type disturbance struct {
	rate, p99, longest, longestElse, longestTrip, errors float64
}

// disturb runs a load on a server's cluster while nothing else happens, and one while something does.
func (b *bench) disturb(ctx context.Context, s *server.Server, clients load.Cluster, event func(context.Context) error) (disturbance, error) {
	quiet, err := clients.Run(ctx, s.Port, b.rest)
	if err != nil {
		return disturbance{}, err
	}
	busy, err := clients.Run(ctx, s.Port, event)
	return disturbance{
		rate: ratio(busy.Rate, quiet.Rate), p99: ratio(float64(busy.P99), float64(quiet.P99)), longest: milliseconds(busy.Longest),
		longestElse: milliseconds(quiet.Longest), longestTrip: milliseconds(busy.LongestTrip), errors: float64(busy.Errors),
	}, err
}

// disturbByMoves is disturb for the first slots of a pair, which move to and fro.
func (b *bench) disturbByMoves(ctx context.Context, p *server.Pair, clients load.Cluster, count int) ([]disturbance, error) {
	d, err := b.disturb(ctx, p.Nodes[0], clients, func(ctx context.Context) (err error) {
		began := time.Now()
		for from := 0; err == nil && (from != 0 || time.Since(began) < b.runLength()); from = 1 - from {
			_, err = moveBest(ctx, p, from, count)
		}
		return err
	})
	return []disturbance{d}, err
}

// rest waits for the length of a run.
func (b *bench) rest(ctx context.Context) error {
	select {
	case <-time.After(b.runLength()):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// halfLoad returns a load of half of what a server's cluster can serve.
func (b *bench) halfLoad(ctx context.Context, s *server.Server) (load.Cluster, error) {
	clients := load.Cluster{Keys: b.keys, ValueSize: b.valueSize, Connections: b.connections}
	most, err := clients.Run(ctx, s.Port, b.rest)
	clients.Rate = most.Rate / 2
	return clients, err
}

func disturbanceRows(test string, samples [][]disturbance) []row {
	return []row{
		newRow(test, rateShare, pick(samples, func(d disturbance) float64 { return d.rate })),
		newRow(test, p99Share, pick(samples, func(d disturbance) float64 { return d.p99 })),
		newRow(test, longestWait, pick(samples, func(d disturbance) float64 { return d.longest })),
		newRow(test, longestElse, pick(samples, func(d disturbance) float64 { return d.longestElse })),
		newRow(test, longestTrip, pick(samples, func(d disturbance) float64 { return d.longestTrip })),
		newRow(test, errorReplies, pick(samples, func(d disturbance) float64 { return d.errors })),
	}
}

// movingUnderLoad moves slots while clients use all keys.
func (b *bench) movingUnderLoad(ctx context.Context, pairs []*server.Pair) ([]row, error) {
	fmt.Fprintln(b.log, testMoveLoaded)
	began := time.Now()
	samples, err := inTurns(pairs, b.repeats, func(p *server.Pair) ([]disturbance, error) {
		clients, err := b.halfLoad(ctx, p.Nodes[0])
		if err != nil {
			return nil, err
		}
		return b.disturbByMoves(ctx, p, clients, movedSlots)
	})
	if err != nil {
		return nil, err
	}
	freezes, err := inTurns(pairs, 1, func(p *server.Pair) ([]float64, error) { return freezesOf(ctx, p, began) })
	return append(disturbanceRows(testMoveLoaded, samples), newRow(testMoveLoaded, freezeTime, freezes)), err
}

// freezesOf returns for how long the slots of each move since some time were frozen. Only embers move slots so.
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
	clients := load.Cluster{Keys: b.keys, ValueSize: b.valueSize, Connections: b.connections, Rate: gentleRate}
	samples, err := inTurns(pairs, b.repeats, func(p *server.Pair) ([]disturbance, error) { return b.disturbByMoves(ctx, p, clients, 1) })
	return disturbanceRows(testMoveLarge, samples), err
}

// gentleRate is one that leaves the processors time, in requests a second: what clients wait for then is the value.
const gentleRate = 5000
