package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ember-cluster/ember/bench/internal/load"
	"github.com/ember-cluster/ember/bench/internal/server"
)

const soakSuite = "soak"

// The tests of the soak suite.
const (
	testSoak           = "soak, either node"
	testSoakWrites     = "soak, before the primary restarts"
	testReplicaRestart = "the replica restarts"
	testPrimaryRestart = "the primary restarts"
)

// The phases of the soak, before the primary restarts.
const (
	phaseRewrite   = "a rewrite"
	phaseMigration = "a migration during a backup"
	phaseNoJob     = "between the jobs"
)

const (
	megabyte = 1 << 20
	// diskAllowance is what docs/store/persistence.md allows beyond three times the data: the
	// constant of the data log, and the ballast.
	diskAllowance = (512 + 128) * megabyte
	// peakInterval is the time between two samples of disk and memory.
	peakInterval = 250 * time.Millisecond
	// soakedSlots is the number of slots that migrate, and soakPeriods that of the soak's jobs.
	soakedSlots, soakPeriods = allSlots / 16, 4
)

// soakResult is what the soak has measured of one kind of server.
type soakResult struct {
	// disk and memory are the peaks of the node that had more, in bytes.
	disk, memory int64
	// writes covers the time before the primary restarts, and lateWrites the rest.
	writes, lateWrites load.ClusterSample
	replica, primary   restart
	// phases divides writes.
	phases *load.Phases
	// failovers counts the promotions before the primary restarts.
	failovers int
}

// restart describes the restart of one node. Its durations count from the start of the process.
type restart struct {
	loaded, processor, inSync time.Duration
	fullSyncs                 int
}

// soak overwrites the keys of a primary with a replica at a fixed rate. Each quarter of the time
// begins with a job, and lasts at least as long as that: a rewrite of both logs, a migration during
// a backup, a restart of the replica, and one of the primary. The servers take turns, because each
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
	add(testSoakWrites, failovers, func(r soakResult) float64 { return float64(r.failovers) })
	for _, phase := range []string{phaseRewrite, phaseMigration, testReplicaRestart, phaseNoJob} {
		add("soak, "+phase, p99, func(r soakResult) float64 {
			latency, _ := r.phases.Tail(phase)
			return milliseconds(latency)
		})
		add("soak, "+phase, slowShare, func(r soakResult) float64 {
			_, share := r.phases.Tail(phase)
			return 100 * share
		})
	}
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
	shard, err := b.fleet.StartSoakShard(ctx, kind)
	if err != nil {
		return result, err
	}
	defer shard.Stop()
	b.versions[kind] = shard.Primary.Version
	c := contender{nodes: []*server.Server{shard.Primary, shard.Replica}, shard: shard}
	if err := c.reset(ctx, server.RandomStrings(b.keys, b.valueSize)); err != nil {
		return result, err
	}
	s := &soakedShard{Shard: shard, keys: b.keys + 1, log: b.log} // AwaitIdle adds one
	s.primary.Server = shard.Primary
	s.primary.isPrimary = true
	s.replica.Server = shard.Replica
	watching, stopWatching := context.WithCancel(ctx)
	var watchers sync.WaitGroup
	for _, node := range []*soakedNode{&s.primary, &s.replica} {
		watchers.Go(func() { node.watch(watching) })
	}
	fmt.Fprintf(b.log, "%s: %s overwrites/s for %v\n", kind, thousands(int64(b.rate)), b.runLength())
	err = s.run(ctx, load.Cluster{
		Keys: b.keys, ValueSize: b.valueSize, Connections: b.connections, Rate: b.rate, WritesOnly: true, Fallback: shard.Replica.Port,
	}, b.runLength()/soakPeriods, &result)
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
	log              io.Writer
	phases           load.Phases
}

// run sends the writes during the soak's jobs.
func (s *soakedShard) run(ctx context.Context, writes load.Cluster, period time.Duration, result *soakResult) (err error) {
	result.phases = &s.phases
	measured := writes
	measured.Phases = result.phases
	result.writes, err = measured.Run(ctx, s.primary.Port, func(ctx context.Context) error {
		if err := s.during(ctx, phaseRewrite, period, s.Rewrite); err != nil {
			return err
		}
		migrate := func(ctx context.Context) error { return s.MigrateDuringBackup(ctx, soakedSlots) }
		if err := s.during(ctx, phaseMigration, period, migrate); err != nil {
			return err
		}
		return s.during(ctx, testReplicaRestart, period, func(ctx context.Context) (err error) {
			result.replica, err = s.restart(ctx, &s.replica, &s.primary)
			return err
		})
	})
	if err != nil {
		return err
	}
	fmt.Fprintf(s.log, "%s the longest round trip began\n", result.writes.LongestTripSent.Format(time.StampMilli))
	result.failovers = int(s.primary.promotions.Load() + s.replica.promotions.Load())
	result.lateWrites, err = writes.Run(ctx, s.primary.Port, func(ctx context.Context) error {
		return s.during(ctx, testPrimaryRestart, period, func(ctx context.Context) (err error) {
			result.primary, err = s.restart(ctx, &s.primary, &s.replica)
			return err
		})
	})
	return err
}

// during runs a job, and waits for the rest of the period.
func (s *soakedShard) during(ctx context.Context, name string, period time.Duration, job func(context.Context) error) error {
	began := time.Now()
	s.phases.Begin(name)
	if err := job(ctx); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	fmt.Fprintf(s.log, "%s %s, for %.1f s\n", began.Format(time.StampMilli), name, time.Since(began).Seconds())
	s.phases.Begin(phaseNoJob)
	return sleep(ctx, period-time.Since(began))
}

// restart restarts a node. It returns when the shard is in sync again.
func (s *soakedShard) restart(ctx context.Context, node, other *soakedNode) (r restart, err error) {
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
	return r, nil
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

// soakedNode records the peaks of a node's disk and memory, and its promotions.
type soakedNode struct {
	*server.Server
	// restarting is held while the process is replaced, and for each sample.
	restarting   sync.Mutex
	disk, memory int64
	isPrimary    bool
	promotions   atomic.Int64
	err          error
}

// watch samples the node until ctx ends or a sample fails.
func (n *soakedNode) watch(ctx context.Context) {
	for n.err == nil && sleep(ctx, peakInterval) == nil {
		n.restarting.Lock()
		disk, diskErr := n.DiskBytes()
		memory, memoryErr := n.AllBytes()
		n.checkRole(ctx)
		n.restarting.Unlock()
		n.disk = max(n.disk, disk)
		n.memory = max(n.memory, memory)
		n.err = errors.Join(diskErr, memoryErr)
	}
}

// checkRole counts a promotion if the node has become a primary since the last call.
func (n *soakedNode) checkRole(ctx context.Context) {
	info, err := n.Call(ctx, "INFO", "replication")
	if err != nil {
		return // the clients count a node that does not answer
	}
	isPrimary := strings.Contains(info, "role:master")
	if isPrimary && !n.isPrimary {
		n.promotions.Add(1)
	}
	n.isPrimary = isPrimary
}

func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
