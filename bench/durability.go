package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/bench/internal/load"
	"github.com/ember-cluster/ember/bench/internal/server"
)

// The tests of the durability suite.
const (
	testEverySecond = "SET P=16, appendfsync everysec"
	testLogged      = "SET P=16, everysec over in memory"
	testAlways      = "SET P=1, appendfsync always"
	testRewriting   = "SET P=16, rewriting over not"
	testStart       = "start, log as written"
	testStartAfter  = "start, log rewritten"
)

// aofSettings returns the settings for a server with persistence and no automatic rewrites.
func aofSettings(appendfsync string) []string {
	return []string{"--appendonly", "yes", "--appendfsync", appendfsync, "--auto-aof-rewrite-percentage", "0"}
}

// durability measures the cost of persistence. All servers write to the same disk, the one with the
// temporary directory.
func (b *bench) durability(ctx context.Context) ([]row, error) {
	filling := server.Strings(b.keys, b.valueSize, 0)
	inMemory, err := b.start(ctx, filling)
	if err != nil {
		return nil, err
	}
	defer server.StopAll(inMemory)
	onDisk, err := b.start(ctx, filling, aofSettings("everysec")...)
	if err != nil {
		return nil, err
	}
	defer server.StopAll(onDisk)
	rows, err := b.throughputOnDisk(ctx, inMemory, onDisk)
	if err != nil {
		return nil, err
	}
	server.StopAll(inMemory)
	more, err := b.rewriting(ctx, onDisk)
	if err != nil {
		return nil, err
	}
	rows = append(rows, more...)
	server.StopAll(onDisk)
	for _, part := range []func(context.Context, server.Filling) ([]row, error){b.synced, b.restarts} {
		more, err := part(ctx, filling)
		if err != nil {
			return nil, err
		}
		rows = append(rows, more...)
	}
	return rows, nil
}

// synced measures writes with appendfsync always.
func (b *bench) synced(ctx context.Context, filling server.Filling) ([]row, error) {
	servers, err := b.start(ctx, filling, aofSettings("always")...)
	if err != nil {
		return nil, err
	}
	defer server.StopAll(servers)
	fmt.Fprintln(b.log, testAlways)
	samples, err := interleave(ctx, servers, b.repeats, b.writes(1).Run)
	if err != nil {
		return nil, err
	}
	return sampleRows(testAlways, samples), nil
}

// writes returns a timed load of SET commands.
func (b *bench) writes(pipeline int) load.Generator {
	return load.Generator{
		Command: load.NewCommand("SET", "key:"+load.RandomNumber, strings.Repeat("y", b.valueSize)), Numbers: b.keys,
		Connections: b.connections, Pipeline: pipeline, Duration: b.runLength(),
	}
}

// throughputOnDisk alternates the same load between servers with and without persistence.
func (b *bench) throughputOnDisk(ctx context.Context, inMemory, onDisk []*server.Server) ([]row, error) {
	fmt.Fprintln(b.log, testEverySecond)
	writes := b.closedLoop(b.keys, 16, "set")
	samples, shares := make([][]load.Sample, len(onDisk)), make([][]float64, len(onDisk))
	for range b.repeats {
		for i := range onDisk {
			without, err := writes.Run(ctx, inMemory[i])
			if err != nil {
				return nil, inMemory[i].Explain(err)
			}
			with, err := writes.Run(ctx, onDisk[i])
			if err != nil {
				return nil, onDisk[i].Explain(err)
			}
			samples[i], shares[i] = append(samples[i], with), append(shares[i], ratio(with.Rate, without.Rate))
		}
	}
	return append(sampleRows(testEverySecond, samples), newRow(testLogged, rateShare, shares)), nil
}

// rewriteImpact holds the ratios of a run during log rewrites to a run without.
type rewriteImpact struct{ rate, p99, memory float64 }

// rewriting compares a load during back-to-back log rewrites with the same load alone.
func (b *bench) rewriting(ctx context.Context, servers []*server.Server) ([]row, error) {
	fmt.Fprintln(b.log, testRewriting)
	samples, err := interleave(ctx, servers, b.repeats, b.rewriteUnderLoad)
	if err != nil {
		return nil, err
	}
	return []row{
		newRow(testRewriting, rateShare, pick(samples, func(r rewriteImpact) float64 { return r.rate })),
		newRow(testRewriting, p99Share, pick(samples, func(r rewriteImpact) float64 { return r.p99 })),
		newRow(testRewriting, memoryShare, pick(samples, func(r rewriteImpact) float64 { return r.memory })),
	}, nil
}

func (b *bench) rewriteUnderLoad(ctx context.Context, s *server.Server) (rewriteImpact, error) {
	quiet, quietMemory, err := b.runWatched(ctx, s, func() error { return nil })
	if err != nil {
		return rewriteImpact{}, err
	}
	busy, busyMemory, err := b.runWatched(ctx, s, func() error { return keepRewriting(ctx, s) })
	if err != nil {
		return rewriteImpact{}, err
	}
	return rewriteImpact{
		rate: ratio(busy.Rate, quiet.Rate), p99: ratio(float64(busy.P99), float64(quiet.P99)), memory: ratio(float64(busyMemory), float64(quietMemory)),
	}, awaitRewritten(ctx, s)
}

// runWatched runs a load and calls poll periodically. It also returns the server's peak memory.
func (b *bench) runWatched(ctx context.Context, s *server.Server, poll func() error) (sample load.Sample, most int64, err error) {
	ended := make(chan error, 1)
	go func() {
		var err error
		sample, err = b.writes(16).Run(ctx, s)
		ended <- err
	}()
	tick := time.NewTicker(50 * time.Millisecond)
	defer tick.Stop()
	for {
		if err := poll(); err != nil {
			return sample, most, err
		}
		held, err := s.AllBytes()
		if err != nil {
			return sample, most, err
		}
		most = max(most, held)
		select {
		case err := <-ended:
			return sample, most, err
		case <-tick.C:
		}
	}
}

// isRewriting reports whether a log rewrite is running or scheduled.
func isRewriting(ctx context.Context, s *server.Server) (bool, error) {
	info, err := s.Call(ctx, "INFO", "persistence")
	fields := strings.Fields(info)
	return slices.Contains(fields, "aof_rewrite_in_progress:1") || slices.Contains(fields, "aof_rewrite_scheduled:1"), err
}

// keepRewriting starts a log rewrite unless one is already running.
func keepRewriting(ctx context.Context, s *server.Server) error {
	if busy, err := isRewriting(ctx, s); busy || err != nil {
		return err
	}
	_, err := s.Call(ctx, "BGREWRITEAOF")
	return err
}

func awaitRewritten(ctx context.Context, s *server.Server) error {
	for {
		if busy, err := isRewriting(ctx, s); !busy || err != nil {
			return err
		}
		select {
		case <-time.After(50 * time.Millisecond):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// restarts measures the time to restart, first from the log as written and then from a rewritten
// log.
func (b *bench) restarts(ctx context.Context, filling server.Filling) ([]row, error) {
	servers, err := b.start(ctx, filling, aofSettings("everysec")...)
	if err != nil {
		return nil, err
	}
	defer server.StopAll(servers)
	restart := func(ctx context.Context, s *server.Server) (float64, error) {
		took, err := s.Restart(ctx, b.keys)
		return took.Seconds(), err
	}
	var rows []row
	for _, test := range []string{testStart, testStartAfter} {
		fmt.Fprintln(b.log, test)
		for _, s := range servers {
			if test == testStart {
				continue
			}
			if err := cmp.Or(keepRewriting(ctx, s), awaitRewritten(ctx, s)); err != nil {
				return nil, s.Explain(err)
			}
		}
		samples, err := interleave(ctx, servers, b.repeats, restart)
		if err != nil {
			return nil, err
		}
		rows = append(rows, newRow(test, startTime, samples))
	}
	return rows, nil
}
