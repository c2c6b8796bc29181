package embertest

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines"
)

// A Sim is a simulated cluster, made by [Run] or [Sweep]. Its nodes run Ember's real code on
// simulated machines, whose clocks keep pace with the application's.
//
// Faults affect hosts. A host is a node, named by its address, or a machine of the application,
// named as in [Sim.Dialer].
type Sim struct {
	*Cluster
	driver driver
}

// A driver connects the application to its world. It is a pump for an application in a synctest
// bubble, and hosted for one whose goroutines are simulated.
type driver interface {
	// do applies an action now.
	do(a action) error
	// dialer returns the dial function of a machine that exists.
	dialer(host string) dialFunc
	// boot adds a machine that runs a program.
	boot(host string, program goroutines.Program) error
}

// newSim waits until the cluster of a world is ready.
func newSim(t *testing.T, d driver, b *blueprint, addrs []string) *Sim {
	t.Helper()
	c := &Cluster{
		t: t, nodes: simulatedNodes{d}, dial: d.dialer(appHost), addrs: addrs, stopped: make([]bool, len(addrs)),
		admin: admin{dial: d.dialer(adminHost), password: b.node.Settings.RequirePass, statusTimeout: 500 * time.Millisecond},
	}
	c.must("starting the cluster", c.awaitReady())
	return &Sim{c, d}
}

// Boot adds a machine that runs main at each boot, and returns at once. Unlike the test's own
// machine it can crash: [Sim.Chaos] and [Sim.Fault] kill it and cut its power. It has its own disk.
// If main returns, the machine boots again after a second.
//
// Boot needs goroutines.Main in the package's TestMain. See [Run].
func (s *Sim) Boot(host string, main func()) {
	s.t.Helper()
	s.must("Boot", s.driver.boot(host, goroutines.Program{Main: main}))
}

// BootPackage is like Boot for a main package, in a form of [goroutines.Host.Package], and its
// arguments. Each boot is a process of its own, so machines share no package variables.
func (s *Sim) BootPackage(host, pkg string, args ...string) {
	s.t.Helper()
	s.must("BootPackage", s.driver.boot(host, goroutines.Program{Package: pkg, Args: args}))
}

// Dialer returns a function like [Cluster.Dial] whose connections come from the named machine, so
// that faults can affect one instance of the application and not the others. The name may contain
// letters, digits, '.', '-' and '_'.
func (s *Sim) Dialer(host string) func(ctx context.Context, network, addr string) (net.Conn, error) {
	s.t.Helper()
	s.must("Dialer", s.driver.do(func(w *world) error {
		if slices.Contains(w.crashable, host) {
			return fmt.Errorf("Boot has started %s, so only its own program can dial from it", host)
		}
		return w.addClient(host)
	}))
	return s.driver.dialer(host)
}

// LoseReply drops the next reply to a command with the given name, such as "INCR", and resets its
// connection. The command has been executed, but the client cannot know that. Error replies,
// redirects and QUEUED are delivered and do not count. Each call drops one reply.
func (s *Sim) LoseReply(command string) {
	s.t.Helper()
	s.must("LoseReply", s.driver.do(func(w *world) error {
		if len(strings.Fields(command)) != 1 {
			return fmt.Errorf("%q is not the name of a command", command)
		}
		w.repliesToLose = append(w.repliesToLose, strings.ToUpper(strings.TrimSpace(command)))
		return nil
	}))
}

// Partition cuts a host off from all nodes for the duration d, and returns at once. A partitioned
// node can still be reached by the application, so with [Options.Async] it acknowledges writes that
// the failover then loses.
func (s *Sim) Partition(host string, d time.Duration) {
	s.t.Helper()
	s.must("Partition", s.driver.do(func(w *world) error {
		if d <= 0 {
			return fmt.Errorf("the duration %v is not positive", d)
		}
		return w.isolate(w.hostName(host), d)
	}))
}

// Fault starts any fault of the simulator and returns at once. The text is a line of a plan without
// its time, such as "pause hosts=10.0.0.1:7000 for=3s" or "delay hosts=app amount=50ms". A fault
// without "for" lasts until [Sim.Heal]. See [sim.FaultKind] for the kinds.
//
// Of the application's machines, only those of [Sim.Boot] can crash. Nodes cannot move to another
// address.
func (s *Sim) Fault(text string) {
	s.t.Helper()
	s.must("Fault", s.driver.do(func(w *world) error {
		f, err := sim.ParseFault("0s " + w.hostName(text))
		if err != nil {
			return err
		}
		f.At = w.Now()
		return w.inject(f)
	}))
}

// Chaos injects faults that the seed determines, for the duration d, and returns at once. Nodes are
// killed, lose power, pause and are partitioned. Replies are lost, and machines of the application
// stall between two commands. The machines that [Sim.Boot] has started by then also crash. Each
// seed enables a different mix, and all faults end within d.
func (s *Sim) Chaos(d time.Duration) {
	s.t.Helper()
	s.must("Chaos", s.driver.do(func(w *world) error {
		if d <= 0 {
			return fmt.Errorf("the duration %v is not positive", d)
		}
		return w.chaos.begin(w, d)
	}))
}

// Heal ends all faults, including those of Chaos and LoseReply that are still to come, restarts all
// stopped nodes, and waits until the cluster is ready. Call it before checking the final state.
func (s *Sim) Heal() {
	s.t.Helper()
	s.must("Heal", s.driver.do((*world).heal))
	clear(s.stopped)
	s.must("Heal", s.awaitReady())
}

// simulatedNodes is the backend of a Sim.
type simulatedNodes struct{ driver driver }

func (n simulatedNodes) stop(node int) error { return n.fault(sim.FaultKill, node) }

func (n simulatedNodes) start(node int) error { return n.fault(sim.FaultRestart, node) }

func (n simulatedNodes) fault(kind sim.FaultKind, node int) error {
	return n.driver.do(func(w *world) error {
		return w.inject(sim.Fault{At: w.Now(), Kind: kind, Hosts: slices.Clone(w.nodes[node : node+1])})
	})
}

func (n simulatedNodes) advanceWall(d time.Duration) error {
	return n.driver.do(func(w *world) error { return w.advanceWall(d) })
}

func (n simulatedNodes) note(text string) {
	_ = n.driver.do(func(w *world) error { // fails only after the simulation has ended
		w.note(w.hostName(text))
		return nil
	})
}
