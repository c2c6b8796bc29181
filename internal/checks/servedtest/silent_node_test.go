package servedtest

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines"
)

const (
	markRefused = "a node that was cut off refused connections"
	markEnded   = "the primary ended the worker of a silent node"
)

// The limits allow for the time that a node takes to notice, and for the monitor's own polls.
const (
	longestHang    = 6 * time.Second
	longestSilence = 3 * time.Second
	pollTime       = 250 * time.Millisecond
)

// monitor watches the primary port of one node, and keeps a worker blocked there.
type monitor struct {
	t       *testing.T
	node    string
	cluster *cluster
	// served is when the port last served or refused a client, or the node was paused. It is zero
	// until the port has served one.
	served time.Time
	// linked is when the node last answered as a primary, or as a replica that hears its primary.
	linked time.Time
	// worker is the name of the last worker that has blocked before that.
	worker string

	mutex sync.Mutex
	// latest is the name of the last worker that has blocked.
	latest string
}

// work blocks on a list that stays empty, and connects again after an error.
func (m *monitor) work(ctx context.Context) {
	for n := 0; ctx.Err() == nil; n++ {
		<-time.After(pollTime)
		conn, err := dial(m.node+primaryPort, 0)
		if err != nil {
			continue
		}
		stop := context.AfterFunc(ctx, conn.Close)
		name := fmt.Sprint(m.node, "-worker-", n)
		if _, err := conn.Call("CLIENT", "SETNAME", name); err == nil {
			m.mutex.Lock()
			m.latest = name
			m.mutex.Unlock()
			conn.Call("BRPOP", "jobs", "0")
		}
		stop()
		conn.Close()
	}
}

// ask sends one command on a new connection.
func ask(address string, command ...string) (string, error) {
	conn, err := dial(address, pollTime)
	if err != nil {
		return "", err
	}
	defer conn.Close()
	return conn.Do(command...)
}

func (m *monitor) watch(ctx context.Context) {
	for ; ctx.Err() == nil; <-time.After(pollTime) {
		isLinked, err := m.isLinked()
		m.checkPort(err != nil)
		if isLinked {
			m.mutex.Lock()
			m.linked, m.worker = time.Now(), m.latest
			m.mutex.Unlock()
		} else if m.worker != "" && time.Since(m.linked) > longestSilence {
			m.checkWorkerEnded()
		}
	}
}

func (m *monitor) isLinked() (bool, error) {
	info, err := ask(m.node+port, "INFO", "replication")
	return err == nil && !strings.Contains(info, "master_link_status:down"), err
}

// checkPort checks that a node that runs either serves new clients or refuses them.
func (m *monitor) checkPort(paused bool) {
	switch _, err := ask(m.node+primaryPort, "PING"); {
	case err == nil:
		m.served = time.Now()
	case m.served.IsZero():
	case errors.Is(err, syscall.ECONNREFUSED):
		goroutines.Mark(markRefused)
		m.served = time.Now()
	case paused:
		m.served = time.Now()
	case time.Since(m.served) > longestHang:
		m.t.Fatalf("%s still accepts clients, and has served none for %v", m.node, longestHang)
	}
}

// checkWorkerEnded checks that no primary would pop a job for the worker of a silent node.
func (m *monitor) checkWorkerEnded() {
	for _, other := range m.cluster.names {
		if other == m.node {
			continue
		}
		if list, _ := ask(other+port, "CLIENT", "LIST"); !strings.Contains(list, " name="+m.worker+" ") {
			continue
		}
		// A primary without a lease sends no beacons, so a link can also be down while the node talks.
		if _, err := ask(other+primaryPort, "PING"); err != nil {
			return
		}
		<-time.After(pollTime)
		if isLinked, _ := m.isLinked(); isLinked {
			return
		}
		m.t.Fatalf("%s still serves %s, whose node has been silent for %v", other, m.worker, longestSilence)
	}
	goroutines.Mark(markEnded)
	m.worker = ""
}

// A node that pauses or is cut off loses its clients at the primary. If it runs, it looks down.
func TestSimulatedSilentNode(t *testing.T) {
	c, hosts := standaloneHosts(command)
	test := goroutines.Test{Hosts: hosts, Duration: 25 * time.Second, Clients: 1, Every: time.Second}
	for _, kind := range []sim.FaultKind{sim.FaultPause, sim.FaultPartition} {
		test.Faults = append(test.Faults, sim.FaultClass{
			Kind: kind, On: 1_000_000, Every: 4 * time.Second, Shortest: 8 * time.Second, Longest: 9 * time.Second,
		})
	}
	test.Allow = func(f sim.Fault, overlapping []sim.Fault) bool { return len(overlapping) == 0 }
	test.Input = func(*random.Stream, int) []string { return []string{"watch"} }
	test.Client = func(inputs <-chan []string) {
		ctx, cancel := context.WithCancel(context.Background())
		var running sync.WaitGroup
		for _, node := range c.names {
			m := &monitor{t: t, node: node, cluster: c}
			running.Go(func() { m.work(ctx) })
			running.Go(func() { m.watch(ctx) })
		}
		for range inputs {
			continue
		}
		cancel()
		running.Wait()
	}
	test.Recovered = func() (err error) {
		for _, node := range c.names {
			_, failure := ask(node+primaryPort, "PING")
			err = errors.Join(err, failure)
		}
		return err
	}
	simulate(t, test, 8, markRefused, markEnded)
}
