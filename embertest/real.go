package embertest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/internal/server/bootstrap"
	"github.com/ember-cluster/ember/internal/server/embedded"
	"github.com/ember-cluster/ember/sim/goroutines"
	"github.com/ember-cluster/ember/sim/search"
)

// Start starts real nodes in this process, on free ports of 127.0.0.1 and in temporary directories.
// It returns when all slots are served and all replicas are in sync. The nodes stop when the test
// ends. Tests that use Start may run in parallel.
//
// Real nodes need a Unix system. On Windows, Start fails the test.
func Start(t testing.TB, options Options) *Cluster {
	t.Helper()
	shared, err := startCluster(t.TempDir(), &options)
	if err != nil {
		t.Fatalf("embertest: Start: %v", err)
	}
	t.Cleanup(func() {
		if err := shared.nodes.each(shared.nodes.stop); err != nil {
			t.Errorf("embertest: %v", err)
		}
	})
	return shared.Cluster(t)
}

// A Shared is a cluster of real nodes that outlives a test.
type Shared struct {
	dir      string
	nodes    *realNodes
	cluster  Cluster // without a test
	oneShard bool
}

// StartShared is like [Start] for a cluster that several tests use, and needs no test. Call it in
// TestMain, and call Close when the tests have run.
func StartShared(options Options) (*Shared, error) {
	if goroutines.Enabled() && search.Replay.FromEnvironment() != "" {
		return nil, errors.New("embertest: StartShared: real nodes cannot run in the process of a simulation; use another package")
	}
	dir, err := os.MkdirTemp("", "embertest")
	if err != nil {
		return nil, fmt.Errorf("embertest: StartShared: %w", err)
	}
	shared, err := startCluster(dir, &options)
	if err != nil {
		return nil, fmt.Errorf("embertest: StartShared: %w", errors.Join(err, os.RemoveAll(dir)))
	}
	return shared, nil
}

// Addrs is [Cluster.Addrs].
func (s *Shared) Addrs() []string { return s.cluster.Addrs() }

// Cluster returns the cluster, whose methods then fail the given test. Keys and stopped nodes stay
// as the test leaves them, so tests that steer the cluster must not run in parallel.
func (s *Shared) Cluster(t testing.TB) *Cluster {
	c := s.cluster
	c.t = t
	// On a busy machine a replica may have left the in-sync set, and could then not take over.
	c.beforeStop = c.settle
	t.Cleanup(func() {
		if t.Failed() && s.oneShard && c.repliedCrossSlot() {
			t.Log("embertest: " + crossSlotHint)
		}
	})
	return &c
}

// Close stops the nodes and removes their directories.
func (s *Shared) Close() error { return errors.Join(s.nodes.each(s.nodes.stop), os.RemoveAll(s.dir)) }

// startCluster starts nodes under dir and waits until they are ready. After an error, none runs.
func startCluster(dir string, options *Options) (*Shared, error) {
	parsed, err := options.parse(realDefaults)
	if err != nil {
		return nil, err
	}
	var nodes *realNodes
	// Another process can take a port between its choice and the start of its node.
	for attempt := 1; attempt == 1 || attempt <= 4 && errors.Is(err, syscall.EADDRINUSE); attempt++ {
		own := filepath.Join(dir, strconv.Itoa(attempt))
		if err = os.Mkdir(own, 0o700); err == nil {
			nodes, err = startRealNodes(own, options, parsed.Databases())
		}
	}
	if err != nil {
		return nil, err
	}
	dial := new(net.Dialer).DialContext
	s := &Shared{dir: dir, nodes: nodes, oneShard: options.shards() == 1, cluster: Cluster{
		nodes: nodes, dial: dial, stopped: make([]bool, options.nodes()),
		admin: admin{dial: dial, password: parsed.Settings.RequirePass, statusTimeout: commandTimeout},
	}}
	for _, config := range nodes.configs {
		s.cluster.addrs = append(s.cluster.addrs, config.Addr)
	}
	if err := s.cluster.awaitReady(); err != nil {
		return nil, errors.Join(err, nodes.each(nodes.stop))
	}
	return s, nil
}

// repliedCrossSlot reports whether a running node has sent that error.
func (c *Cluster) repliedCrossSlot() bool {
	for i, addr := range c.addrs {
		if c.stopped[i] {
			continue
		}
		if info, err := c.admin.do(addr, "INFO", "errorstats"); err == nil && bytes.Contains(info.Str, []byte("errorstat_CROSSSLOT")) {
			return true
		}
	}
	return false
}

// realDefaults shortens the lease, because a replica joins the in-sync set only after it has
// answered several beacons, and there are five in a lease. The grace period keeps its default, so
// that a busy machine causes no failover. A node hands nothing over, because Stop stands for a
// failure.
var realDefaults = map[string]string{"lease": "200", "shutdown-timeout": "0"}

// realNodes is the backend of Start.
type realNodes struct {
	configs []embedded.Config
	running []*embedded.Node // nil for a stopped node
	// wallOffset is how far the nodes' wall clock is ahead, in milliseconds. ahead has the exact
	// value, so that fractions of a millisecond add up.
	wallOffset atomic.Int64
	ahead      time.Duration
}

const loopback = "127.0.0.1"

// startRealNodes creates a cluster under dir and starts its nodes. After an error, none runs.
func startRealNodes(dir string, options *Options, databases int) (*realNodes, error) {
	count := options.nodes()
	ports, err := freePorts(2 * count)
	if err != nil {
		return nil, err
	}
	r := &realNodes{running: make([]*embedded.Node, count)}
	members, dirs := make([]topology.Node, count), make([]string, count)
	for i := range count {
		// With its first boot in the configuration, a node need not wait for raft to commit it.
		members[i] = topology.Node{Boot: 1, Host: loopback, ClientPort: uint16(ports[2*i]), BusPort: uint16(ports[2*i+1])}
		dirs[i] = filepath.Join(dir, "node-"+strconv.Itoa(i+1))
		// The node would sync a directory that it creates.
		if err := os.Mkdir(dirs[i], 0o700); err != nil {
			return nil, err
		}
		settings := options.directives(realDefaults)
		settings["cluster-port"] = strconv.Itoa(ports[2*i+1])
		r.configs = append(r.configs, embedded.Config{Dir: dirs[i], Addr: loopback + ":" + strconv.Itoa(ports[2*i]), Settings: settings})
	}
	if err := bootstrap.Create(members, dirs, bootstrap.Options{Replicas: options.Replicas, Databases: databases, Unsynced: true}); err != nil {
		return nil, err
	}
	if err := r.each(r.start); err != nil {
		return nil, errors.Join(err, r.each(r.stop))
	}
	return r, nil
}

// freePorts returns distinct loopback ports that are free for TCP.
func freePorts(count int) ([]int, error) {
	var ports []int
	for range count {
		listener, err := net.Listen("tcp4", loopback+":0")
		if err != nil {
			return nil, err
		}
		defer listener.Close() // not earlier, or the system could return the port again
		ports = append(ports, listener.Addr().(*net.TCPAddr).Port)
	}
	return ports, nil
}

// each calls f for all nodes concurrently.
func (r *realNodes) each(f func(node int) error) error {
	errs := make([]error, len(r.configs))
	var calls sync.WaitGroup
	for node := range errs {
		calls.Go(func() { errs[node] = f(node) })
	}
	calls.Wait()
	return errors.Join(errs...)
}

func (r *realNodes) start(node int) (err error) {
	options := embedded.Options{WallOffset: &r.wallOffset, Unsynced: true, ListenOnly: true}
	if r.running[node], err = embedded.Start(context.Background(), r.configs[node], options); err != nil {
		return fmt.Errorf("node %s: %w", r.configs[node].Addr, err)
	}
	return nil
}

func (r *realNodes) stop(node int) error {
	running := r.running[node]
	if running == nil {
		return nil
	}
	r.running[node] = nil
	if err := running.Close(); err != nil {
		return fmt.Errorf("node %s: %w", r.configs[node].Addr, err)
	}
	return nil
}

func (r *realNodes) advanceWall(d time.Duration) error {
	r.ahead += d
	r.wallOffset.Store(r.ahead.Milliseconds())
	return nil
}

func (r *realNodes) note(string) {}
