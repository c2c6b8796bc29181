package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/ember-cluster/ember/bench/load"
	"github.com/ember-cluster/ember/bench/server"
)

const soakSuite = "soak"

// The tests of the soak suite.
const (
	testSoak           = "soak, either node"
	testSoakWrites     = "soak, before the primary restarts"
	testReplicaRestart = "the replica restarts"
	testPrimaryRestart = "the primary restarts"
)

const (
	megabyte = 1 << 20
	// diskAllowance is what docs/store/persistence.md allows beyond three times the data: the
	// constant of the data log, and the ballast.
	diskAllowance = (512 + 128) * megabyte
	// peakInterval is the time between two samples of disk and memory.
	peakInterval = 250 * time.Millisecond
)

// soakResult is what the soak has measured of one kind of server.
type soakResult struct {
	// disk and memory are the peaks of the node that had more, in bytes.
	disk, memory int64
	// writes covers the time before the primary restarts, and lateWrites the rest.
	writes, lateWrites load.ClusterSample
	replica, primary   restart
}

// restart describes the restart of one node. Its durations count from the start of the process.
type restart struct {
	loaded, processor, inSync time.Duration
	fullSyncs                 int
}

// soak overwrites the keys of a primary with a replica at a fixed rate, and restarts the replica
// after a third of the time and the primary after two thirds. The servers take turns, because each
// needs the disk and the processors to itself.
func (b *bench) soak(ctx context.Context) ([]row, error) {
	results := make([][]soakResult, len(b.servers))
	for range b.repeats {
		for i, kind := range b.servers {
			result, err := b.soakShard(ctx, kind)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", kind, err)
			}
			results[i] = append(results[i], result)
		}
	}
	return soakRows(results, int64(b.keys)*int64(keySize+b.valueSize)), nil
}

// soakRows returns the rows for keys and values that take data bytes.
func soakRows(results [][]soakResult, data int64) []row {
	var rows []row
	add := func(test string, f figure, of func(soakResult) float64) {
		rows = append(rows, newRow(test, f, pick(results, of)))
	}
	add(testSoak, peakDisk, func(r soakResult) float64 { return float64(r.disk) / megabyte })
	add(testSoak, peakDiskOfLimit, func(r soakResult) float64 { return float64(r.disk) / float64(3*data+diskAllowance) })
	add(testSoak, peakDiskShare, func(r soakResult) float64 { return float64(r.disk) / float64(data) })
	add(testSoak, peakMemory, func(r soakResult) float64 { return float64(r.memory) / megabyte })
	add(testSoakWrites, rate, func(r soakResult) float64 { return r.writes.Rate })
	add(testSoakWrites, refusedWrites, func(r soakResult) float64 { return float64(r.writes.Errors) })
	add(testSoakWrites, p99, func(r soakResult) float64 { return 1000 * r.writes.P99.Seconds() })
	add(testSoakWrites, longestTrip, func(r soakResult) float64 { return 1000 * r.writes.LongestTrip.Seconds() })
	addRestart := func(test string, of func(soakResult) restart) {
		add(test, loadTime, func(r soakResult) float64 { return of(r).loaded.Seconds() })
		add(test, loadProcessor, func(r soakResult) float64 { return of(r).processor.Seconds() })
		add(test, inSyncTime, func(r soakResult) float64 { return of(r).inSync.Seconds() })
		add(test, fullSyncs, func(r soakResult) float64 { return float64(of(r).fullSyncs) })
	}
	addRestart(testReplicaRestart, func(r soakResult) restart { return r.replica })
	addRestart(testPrimaryRestart, func(r soakResult) restart { return r.primary })
	add(testPrimaryRestart, refusedWrites, func(r soakResult) float64 { return float64(r.lateWrites.Errors) })
	return rows
}

func (b *bench) soakShard(ctx context.Context, kind string) (result soakResult, err error) {
	shard, err := b.fleet.StartLoggedShard(ctx, kind)
	if err != nil {
		return result, err
	}
	defer shard.Stop()
	b.versions[kind] = shard.Primary.Version
	c := contender{nodes: []*server.Server{shard.Primary, shard.Replica}, shard: shard}
	if err := c.reset(ctx, server.Strings(b.keys, b.valueSize, 0)); err != nil {
		return result, err
	}
	s := &soakedShard{Shard: shard, keys: b.keys + 1} // AwaitIdle adds one
	s.primary.Server = shard.Primary
	s.replica.Server = shard.Replica
	watching, stopWatching := context.WithCancel(ctx)
	var watchers sync.WaitGroup
	for _, node := range []*soakedNode{&s.primary, &s.replica} {
		watchers.Go(func() { node.watch(watching) })
	}
	fmt.Fprintf(b.log, "%s: %s overwrites/s for %v\n", kind, thousands(int64(b.rate)), b.runLength())
	err = s.run(ctx, load.Cluster{
		Keys: b.keys, ValueSize: b.valueSize, Connections: b.connections, Rate: b.rate, WritesOnly: true, Fallback: shard.Replica.Port,
	}, b.runLength()/3, &result)
	stopWatching()
	watchers.Wait()
	result.disk = max(s.primary.disk, s.replica.disk)
	result.memory = max(s.primary.memory, s.replica.memory)
	return result, errors.Join(err, s.primary.err, s.replica.err)
}

// soakedShard is a shard during the soak. Its nodes are named by their first roles.
type soakedShard struct {
	*server.Shard
	primary, replica soakedNode
	keys             int
}

// run sends the writes for three periods, and restarts a node after each of the first two.
func (s *soakedShard) run(ctx context.Context, writes load.Cluster, period time.Duration, result *soakResult) (err error) {
	result.writes, err = writes.Run(ctx, s.primary.Port, func(ctx context.Context) (err error) {
		if err := sleep(ctx, period); err != nil {
			return err
		}
		result.replica, err = s.restart(ctx, &s.replica, &s.primary, period)
		return err
	})
	if err != nil {
		return err
	}
	result.lateWrites, err = writes.Run(ctx, s.primary.Port, func(ctx context.Context) (err error) {
		result.primary, err = s.restart(ctx, &s.primary, &s.replica, period)
		return err
	})
	return err
}

// restart restarts a node. It returns when the shard is in sync again and the period has passed.
func (s *soakedShard) restart(ctx context.Context, node, other *soakedNode, period time.Duration) (r restart, err error) {
	end := time.Now().Add(period)
	before, err := countFullSyncs(ctx, other.Server)
	if err != nil {
		return r, err
	}
	node.restarting.Lock()
	r.loaded, err = node.Restart(ctx, s.keys)
	node.restarting.Unlock()
	loadedAt := time.Now()
	if err == nil {
		r.processor, err = node.ProcessorTime()
	}
	if err == nil {
		err = s.AwaitInSync(ctx)
	}
	if err != nil {
		return r, fmt.Errorf("restart the node at port %d: %w", node.Port, err)
	}
	r.inSync = r.loaded + time.Since(loadedAt)
	after, err := countFullSyncs(ctx, node.Server, other.Server)
	if err != nil {
		return r, err
	}
	r.fullSyncs = after - before
	return r, sleep(ctx, time.Until(end))
}

// countFullSyncs returns how many full syncs some nodes have sent since they started.
func countFullSyncs(ctx context.Context, nodes ...*server.Server) (total int, err error) {
	for _, node := range nodes {
		info, err := node.Call(ctx, "INFO", "stats")
		if err != nil {
			return 0, err
		}
		_, rest, _ := strings.Cut(info, "sync_full:")
		digits, _, _ := strings.Cut(rest, "\r")
		count, err := strconv.Atoi(digits)
		if err != nil {
			return 0, fmt.Errorf("sync_full in INFO: %w", err)
		}
		total += count
	}
	return total, nil
}

// soakedNode records the peaks of a node's disk and memory.
type soakedNode struct {
	*server.Server
	// restarting is held while the process is replaced, and for each sample.
	restarting   sync.Mutex
	disk, memory int64
	err          error
}

// watch samples the node until ctx ends or a sample fails.
func (n *soakedNode) watch(ctx context.Context) {
	for n.err == nil && sleep(ctx, peakInterval) == nil {
		n.restarting.Lock()
		disk, diskErr := n.DiskBytes()
		memory, memoryErr := n.AllBytes()
		n.restarting.Unlock()
		n.disk = max(n.disk, disk)
		n.memory = max(n.memory, memory)
		n.err = errors.Join(diskErr, memoryErr)
	}
}

func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
