package embertest

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/internal/respclient"
)

// A Cluster is a set of real or simulated nodes that lives until the test ends.
//
// A method that waits for the cluster fails the test after a minute, of virtual time in a
// simulation.
type Cluster struct {
	t       testing.TB
	nodes   backend
	admin   admin
	dial    dialFunc
	addrs   []string
	stopped []bool // parallel to addrs
	// beforeStop, if not nil, is called before a running node is stopped.
	beforeStop func()
}

type dialFunc = func(ctx context.Context, network, addr string) (net.Conn, error)

// backend is what differs between real and simulated nodes. It numbers them from 0.
type backend interface {
	// stop ends a node's process, if it has one.
	stop(node int) error
	// start starts a stopped node.
	start(node int) error
	// advanceWall moves the wall clock of all nodes forward, including those that start later.
	advanceWall(d time.Duration) error
	// note adds a line to the timeline of a failure report.
	note(text string)
}

// Addrs returns the client addresses of all nodes, as host:port. The initial primaries come first.
// A node keeps its address when it restarts.
func (c *Cluster) Addrs() []string { return slices.Clone(c.addrs) }

// Dial connects to a node. It has the signature of [net.Dialer.DialContext], which most clients
// accept as their dialer. Without goroutines.Main, simulated nodes cannot be reached in any other
// way. In a simulation, the connection comes from the host "app", or from the caller's machine if
// [Sim.Boot] has started that.
func (c *Cluster) Dial(ctx context.Context, network, addr string) (net.Conn, error) {
	return c.dial(ctx, network, addr)
}

// Primary returns the address of the primary that owns a key's slot. If that node is down, Primary
// waits until a replica has taken over.
func (c *Cluster) Primary(key string) string {
	c.t.Helper()
	var primary *status
	c.must("Primary", await(func() (err error) {
		primary, err = c.survey().owner(slotOf(key))
		return err
	}))
	return primary.addr
}

// Stop stops a node and closes its connections. The node keeps its data. If it was a primary, a
// replica takes over within about two seconds. Stopping a stopped node does nothing.
func (c *Cluster) Stop(addr string) {
	c.t.Helper()
	node := c.index("Stop", addr)
	c.must("Stop", c.stop(node))
}

func (c *Cluster) stop(node int) error {
	if c.beforeStop != nil && !c.stopped[node] {
		c.beforeStop()
	}
	c.stopped[node] = true
	return c.nodes.stop(node)
}

// Restart starts a node with its data, after stopping it if it is running. If no other node is
// stopped, Restart waits until the whole cluster is ready. Otherwise it waits until the node
// answers commands.
func (c *Cluster) Restart(addr string) {
	c.t.Helper()
	node := c.index("Restart", addr)
	c.must("Restart", c.stop(node))
	c.must("Restart", c.nodes.start(node))
	c.stopped[node] = false
	if !slices.Contains(c.stopped, true) {
		c.must("Restart", c.awaitReady())
		return
	}
	c.must("Restart", await(func() error {
		_, err := c.admin.status(addr)
		return err
	}))
}

// failoverRetry is how long Failover waits before it repeats CLUSTER FAILOVER.
const failoverRetry = 2 * time.Second

// Failover promotes a replica of the shard that owns a key's slot, with CLUSTER FAILOVER, and waits
// until it has taken over. The old primary becomes a replica, and no write is lost. To test an
// unplanned failover, stop or partition the primary instead.
func (c *Cluster) Failover(key string) {
	c.t.Helper()
	old := c.Primary(key)
	c.nodes.note("failover of " + old + " requested")
	var requested time.Time
	c.must("Failover", await(func() error {
		nodes := c.survey()
		primary, err := nodes.owner(slotOf(key))
		switch {
		case err != nil || primary.addr != old:
			return err
		case primary.replicas == 0:
			return permanent{fmt.Errorf("%s has no replica", old)}
		}
		if replicas := nodes.replicasOf(primary); len(replicas) > 0 && time.Since(requested) >= failoverRetry {
			if _, err := c.admin.do(replicas[0].addr, "CLUSTER", "FAILOVER"); err != nil {
				return err
			}
			requested = time.Now()
		}
		return fmt.Errorf("%s is still the primary", old)
	}))
	c.settle()
}

// FastForward moves the wall clock of all nodes forward, and returns when they have deleted the
// keys whose TTL has passed. It does not affect the application's clock or any timeout, such as
// that of BLPOP. In a simulation, time.Sleep advances all clocks together.
func (c *Cluster) FastForward(d time.Duration) {
	c.t.Helper()
	if d < 0 {
		c.t.Fatalf("embertest: FastForward: the duration %v is negative", d)
	}
	c.must("FastForward", c.nodes.advanceWall(d))
	for _, node := range c.survey() {
		if node.follows == "" {
			// If a fault interrupts this, the node still hides its expired keys.
			_ = c.admin.session(node.addr, commandTimeout, deleteExpired)
		}
	}
}

// deleteExpired runs expiry cycles until one deletes nothing. A node would not start one by itself,
// because it has scheduled the next cycle before its wall clock jumped.
func deleteExpired(node *respclient.Client) error {
	for before := ""; ; {
		if _, err := node.Do("DEBUG", "SET-ACTIVE-EXPIRE", "1"); err != nil {
			return err
		}
		stats, err := node.Do("INFO", "stats")
		expired := respclient.InfoField(stats, "expired_keys") + " " + respclient.InfoField(stats, "expired_subkeys")
		if err != nil || expired == before {
			return err
		}
		before = expired
	}
}

// survey returns the status of each node that answers.
func (c *Cluster) survey() survey {
	var nodes survey
	for i, addr := range c.addrs {
		if c.stopped[i] {
			continue
		}
		if node, err := c.admin.status(addr); err == nil {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

// awaitReady waits until all nodes serve and all replicas are in sync.
func (c *Cluster) awaitReady() error {
	return await(func() error {
		var nodes survey
		for _, addr := range c.addrs {
			node, err := c.admin.status(addr)
			if err != nil {
				return err
			}
			if !node.healthy {
				return fmt.Errorf("%s is loading its keys, or considers a node or the cluster down", addr)
			}
			nodes = append(nodes, node)
		}
		return nodes.converged()
	})
}

// settleTimeout limits the wait for all nodes to learn of a change.
const settleTimeout = 3 * time.Second

// settle waits until the nodes that answer have learned of a change, so that clients see it at any
// of them. A timeout is no error, because the test may have partitioned a node.
func (c *Cluster) settle() {
	_ = poll(settleTimeout, func() error { return c.survey().converged() })
}

func (c *Cluster) index(method, addr string) int {
	c.t.Helper()
	node := slices.Index(c.addrs, addr)
	if node < 0 {
		c.t.Fatalf("embertest: %s: no node has the address %q; the nodes are %v", method, addr, c.addrs)
	}
	return node
}

func (c *Cluster) must(method string, err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatalf("embertest: %s: %v", method, err)
	}
}

func slotOf(key string) slots.Slot { return slots.Of([]byte(key)) }

// permanent wraps an error that retrying cannot fix.
type permanent struct{ error }

func await(attempt func() error) error { return poll(time.Minute, attempt) }

// poll repeats attempt until it succeeds, returns a permanent error or the timeout has passed.
func poll(timeout time.Duration, attempt func() error) error {
	for began := time.Now(); ; {
		err := attempt()
		if _, final := errors.AsType[permanent](err); final || err == nil {
			return err
		}
		waited := time.Since(began)
		if waited >= timeout {
			return fmt.Errorf("gave up after %v: %w", timeout, err)
		}
		time.Sleep(min(time.Millisecond+waited/10, 100*time.Millisecond)) //nolint:forbidigo // the pause between two polls
	}
}
