package main

import (
	"context"
	"fmt"
	"time"

	"github.com/ember-cluster/ember/bench/internal/server"
)

// The tests of the replication suite. Redis acknowledges a write before its replica has it, and
// embernode only afterwards.
const (
	testReplicatedPipelined  = "SET P=16, one replica"
	testReplicatedSingle     = "SET P=1, one replica"
	testFullSync             = "copy for a new replica"
	testFullSyncLoaded       = "SET and GET while a replica copies"
	testFailover             = "kill -9 of a primary until writes"
	testFailoverShortTimeout = "the same, cluster-node-timeout 1000"
)

// replication measures the cost of a replica, the speed of a full sync, and the failover time.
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
	for _, t := range []trial{{testReplicatedPipelined, b.closedLoop(b.keys, 16, "set")}, {testReplicatedSingle, b.closedLoop(b.keys, 1, "set")}} {
		fmt.Fprintln(b.log, t.test)
		samples, err := interleave(ctx, primaries, b.repeats, t.load.Run)
		if err != nil {
			return nil, err
		}
		rows = append(rows, sampleRows(t.test, samples)...)
	}
	fmt.Fprintln(b.log, testFullSync)
	speeds, err := interleave(ctx, primaries, b.repeats, func(ctx context.Context, s *server.Server) (float64, error) {
		return b.fullSyncSpeed(ctx, shards[s])
	})
	if err != nil {
		return nil, err
	}
	fmt.Fprintln(b.log, testFullSyncLoaded)
	impacts, err := interleave(ctx, primaries, b.repeats, func(ctx context.Context, s *server.Server) (impact, error) {
		return b.fullSyncUnderLoad(ctx, shards[s])
	})
	if err != nil {
		return nil, err
	}
	rows = append(append(rows, newRow(testFullSync, fullSyncRate, speeds)), impactRows(testFullSyncLoaded, impacts)...)
	server.StopAll(primaries)
	for _, t := range []struct {
		test    string
		timeout time.Duration
		// One second is embernode's lease, so both servers then tolerate the same silence.
	}{{testFailover, 0}, {testFailoverShortTimeout, time.Second}} {
		fmt.Fprintln(b.log, t.test)
		failoverTimes, err := b.failoverTimes(ctx, t.timeout)
		if err != nil {
			return nil, err
		}
		rows = append(rows, newRow(t.test, startTime, failoverTimes))
	}
	return rows, nil
}

// keySize is the length of a key of server.Strings.
const keySize = 16

// fullSyncSpeed measures a new replica's full sync, in megabytes of keys and values per second.
func (b *bench) fullSyncSpeed(ctx context.Context, shard *server.Shard) (float64, error) {
	if err := shard.ResetReplica(ctx); err != nil {
		return 0, err
	}
	took, err := shard.FullSync(ctx)
	return float64(b.keys*(keySize+b.valueSize)) / 1e6 / took.Seconds(), err
}

// fullSyncUnderLoad measures the impact of a full sync on clients.
func (b *bench) fullSyncUnderLoad(ctx context.Context, shard *server.Shard) (impact, error) {
	if err := shard.ResetReplica(ctx); err != nil {
		return impact{}, err
	}
	clients, err := b.halfLoad(ctx, shard.Primary)
	if err != nil {
		return impact{}, err
	}
	return b.measureImpact(ctx, shard.Primary, clients, func(ctx context.Context) error {
		_, err := shard.FullSync(ctx)
		return err
	})
}

// failoverTimes kills the primary of a fresh cluster for each sample. timeout is the node timeout,
// or 0 for the default. It returns the seconds until a write succeeded again, by server.
func (b *bench) failoverTimes(ctx context.Context, timeout time.Duration) ([][]float64, error) {
	samples := make([][]float64, len(b.servers))
	for range b.repeats {
		for i, kind := range b.servers {
			shard, err := b.fleet.StartFailoverShard(ctx, kind)
			if err == nil && timeout > 0 {
				err = shard.SetNodeTimeout(ctx, timeout)
			}
			if err != nil {
				return nil, err
			}
			took, err := time.Duration(0), b.idle(ctx) // let the new cluster settle
			if err == nil {
				took, err = shard.Failover(ctx)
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
