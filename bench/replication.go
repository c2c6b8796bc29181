package main

import (
	"context"
	"fmt"
	"time"

	"github.com/ember-cluster/ember/bench/server"
)

// The tests of the suite replication. Redis answers a write before its replica has it, and embernode when it has.
const (
	testCopiedMany  = "SET P=16, one replica"
	testCopiedOne   = "SET P=1, one replica"
	testCopy        = "copy for a new replica"
	testCopyLoaded  = "SET and GET while a replica copies"
	testReplacement = "kill -9 of a primary until writes"
	testHasty       = "the same, cluster-node-timeout 1000"
)

// replication measures what a replica costs, and what it is good for.
func (b *bench) replication(ctx context.Context) ([]row, error) {
	var primaries []*server.Server
	shards := map[*server.Server]*server.Shard{}
	for _, kind := range b.servers {
		shard, err := b.fleet.StartShard(ctx, kind, server.Strings(b.keys, b.valueSize, 0))
		if err != nil {
			return nil, err
		}
		defer shard.Stop()
		primaries, shards[shard.Primary], b.versions[kind] = append(primaries, shard.Primary), shard, shard.Primary.Version
	}
	var rows []row
	for _, t := range []trial{{testCopiedMany, b.closedLoop(b.keys, 16, "set")}, {testCopiedOne, b.closedLoop(b.keys, 1, "set")}} {
		fmt.Fprintln(b.log, t.test)
		samples, err := interleave(ctx, primaries, b.repeats, t.load.Run)
		if err != nil {
			return nil, err
		}
		rows = append(rows, sampleRows(t.test, samples)...)
	}
	fmt.Fprintln(b.log, testCopy)
	speeds, err := interleave(ctx, primaries, b.repeats, func(ctx context.Context, s *server.Server) (float64, error) {
		return b.copySpeed(ctx, shards[s])
	})
	if err != nil {
		return nil, err
	}
	fmt.Fprintln(b.log, testCopyLoaded)
	disturbances, err := interleave(ctx, primaries, b.repeats, func(ctx context.Context, s *server.Server) (disturbance, error) {
		return b.copyLoaded(ctx, shards[s])
	})
	if err != nil {
		return nil, err
	}
	rows = append(append(rows, newRow(testCopy, copyRate, speeds)), disturbanceRows(testCopyLoaded, disturbances)...)
	server.StopAll(primaries)
	for _, t := range []struct {
		test    string
		timeout time.Duration
	}{{testReplacement, 0}, {testHasty, time.Second}} { // as long as an ember's lease: both bear the same silence then
		fmt.Fprintln(b.log, t.test)
		replacements, err := b.replacements(ctx, t.timeout)
		if err != nil {
			return nil, err
		}
		rows = append(rows, newRow(t.test, startTime, replacements))
	}
	return rows, nil
}

// keySize is how many bytes a key of server.Strings has.
const keySize = 16

// copySpeed has a new replica copy all keys. It returns the megabytes of keys and values in a second.
func (b *bench) copySpeed(ctx context.Context, shard *server.Shard) (float64, error) {
	if err := shard.Enlist(ctx); err != nil {
		return 0, err
	}
	took, err := shard.Copy(ctx)
	return float64(b.keys*(keySize+b.valueSize)) / 1e6 / took.Seconds(), err
}

// copyLoaded has a new replica copy all keys while clients use them.
func (b *bench) copyLoaded(ctx context.Context, shard *server.Shard) (disturbance, error) {
	if err := shard.Enlist(ctx); err != nil {
		return disturbance{}, err
	}
	clients, err := b.halfLoad(ctx, shard.Primary)
	if err != nil {
		return disturbance{}, err
	}
	return b.disturb(ctx, shard.Primary, clients, func(ctx context.Context) error {
		_, err := shard.Copy(ctx)
		return err
	})
}

// replacements kills primaries, each of a new cluster with a node timeout, or its default for 0. It returns the seconds until writes were answered again, by kind
// of server.
func (b *bench) replacements(ctx context.Context, timeout time.Duration) ([][]float64, error) {
	samples := make([][]float64, len(b.servers))
	for range b.repeats {
		for i, kind := range b.servers {
			shard, err := b.fleet.StartElectorate(ctx, kind)
			if err == nil && timeout > 0 {
				err = shard.SetNodeTimeout(ctx, timeout)
			}
			if err != nil {
				return nil, err
			}
			took, err := time.Duration(0), b.rest(ctx) // it is no cluster that has just been made
			if err == nil {
				took, err = shard.Replace(ctx)
			}
			shard.Stop()
			if err != nil {
				return nil, err
			}
			samples[i] = append(samples[i], took.Seconds())
		}
	}
	return samples, nil
}
