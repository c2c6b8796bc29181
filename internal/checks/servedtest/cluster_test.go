package servedtest

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"os/signal"
	"slices"
	"syscall"
	"time"

	"github.com/ember-cluster/ember"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines"
)

const port = ":7000"

// A cluster is a set of hosts that form one cluster by themselves.
type cluster struct {
	names    []string
	settings map[string]string
}

// newCluster takes the number of replicas of each shard. Its hosts are prefix-1, prefix-2 and so
// on.
func newCluster(prefix string, shards, replicas int, settings map[string]string) *cluster {
	c := &cluster{settings: map[string]string{
		"cluster-shards": fmt.Sprint(shards), "cluster-replicas": fmt.Sprint(replicas),
		"protected-mode": "no", "auto-aof-rewrite-min-size": "16kb",
	}}
	maps.Copy(c.settings, settings)
	for i := range shards * (1 + replicas) {
		c.names = append(c.names, fmt.Sprint(prefix, "-", i+1))
	}
	return c
}

func (c *cluster) addresses() (addresses []string) {
	for _, name := range c.names {
		addresses = append(addresses, name+port)
	}
	return addresses
}

// slowDisk lets many writes arrive during a sync.
var slowDisk = sim.HostOptions{DiskLatency: 4 * time.Millisecond, DiskJitter: 4 * time.Millisecond}

func (c *cluster) hosts() (hosts []goroutines.Host) {
	for _, name := range c.names {
		hosts = append(hosts, goroutines.Host{Name: name, Main: func() { c.serve("data") }, Options: slowDisk})
	}
	return hosts
}

const markDumped = "a node has restarted beside its dump"

// serve runs a node until it fails or receives SIGTERM.
func (c *cluster) serve(dir string) {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	if c.settings["save"] != "" {
		if _, err := os.Stat(dir + "/dump.rdb"); err == nil {
			goroutines.Mark(markDumped)
		}
	}
	logger := slog.New(slog.NewTextHandler(os.Stderr, nil))
	node, err := ember.Start(ctx, ember.Config{
		Dir: dir, Addr: "0.0.0.0" + port, Init: true, Seeds: c.addresses(), Settings: c.settings, Logger: logger,
	})
	if err == nil {
		select {
		case <-node.Done():
		case <-ctx.Done():
		}
		err = node.Close()
	}
	logger.Info("exiting", "error", err)
}

// faults returns the default faults and failed reads and syncs. Power losses are frequent and
// short, so that a primary is often back before a replica has taken over.
func faults() sim.FaultMix {
	isRandomCrash := func(class sim.FaultClass) bool { return class.Kind == sim.FaultCrash && class.Points == nil }
	mix := append(slices.DeleteFunc(goroutines.DefaultFaults(), isRandomCrash), sim.FaultClass{
		Kind: sim.FaultCrash, On: 900_000, Every: 3 * time.Second, Shortest: 10 * time.Millisecond, Longest: 2 * time.Second, Most: 3,
	})
	ofDisks := []sim.FaultKind{sim.FaultDiskReadError, sim.FaultDiskSyncError}
	for _, class := range sim.DefaultFaultMix() {
		if slices.Contains(ofDisks, class.Kind) {
			mix = append(mix, class)
		}
	}
	return mix
}
