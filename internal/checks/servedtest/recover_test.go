package servedtest

import (
	"errors"
	"io"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ember-cluster/ember/internal/respclient"
	"github.com/ember-cluster/ember/internal/tools/directory"
	"github.com/ember-cluster/ember/sim/goroutines"
)

const markRecovered = "recover has begun a new generation"

// Two of three voters lose their disks for good. The third is in sync, so after embernode recover
// it has every acknowledged write. Faults go on meanwhile, and can interrupt the command.
func TestSimulatedRecover(t *testing.T) {
	c := newCluster("node", 1, 2, map[string]string{"appendfsync": "always", "min-in-sync": "3"})
	d := &disaster{cluster: c, due: make(chan struct{}), struck: make(chan struct{}), recovered: make(chan struct{})}
	d.stopped.Add(len(c.names) - 1)
	w := newWorkload(c)
	test := w.test()
	test.Every = 40 * time.Millisecond
	// Amid the faults, all three nodes are seldom in sync before the disaster.
	test.Prepare = func() error {
		_, err := newClient(c.addresses()).do("SET", "prepared", "yes")
		return err
	}
	test.Hosts[0].Main = d.survivor
	for i := 1; i < len(test.Hosts); i++ {
		stopped := sync.OnceFunc(d.stopped.Done)
		test.Hosts[i].Main = func() { d.victim(stopped) }
	}
	schedule := sync.OnceFunc(func() { time.AfterFunc(test.Duration/2, func() { close(d.due) }) })
	test.Client = func(inputs <-chan []string) {
		schedule()
		w.send(inputs)
	}
	test.Recovered = func() error {
		if !closed(d.recovered) {
			return errors.New("the cluster has not been recovered")
		}
		forgetFailedNodes(c.addresses()[0])
		return w.recovered()
	}
	simulate(t, test, 8, markWritten, markRecovered)
}

// A disaster is the state that the hosts share. Each channel is closed at its moment.
type disaster struct {
	cluster                *cluster
	due, struck, recovered chan struct{}
	// stopped waits until the nodes that lose their disks have ended.
	stopped sync.WaitGroup
}

func closed(c chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// survivor is the program of the host that keeps its disk.
func (d *disaster) survivor() {
	if !closed(d.struck) {
		go d.strike()
	} else if !closed(d.recovered) {
		d.stopped.Wait()
		var output strings.Builder
		out := io.MultiWriter(&output, os.Stderr)
		if directory.Recover([]string{"--yes", "data"}, out, out) == 0 {
			goroutines.Mark(markRecovered)
		} else if !strings.Contains(output.String(), "no recovery is needed") {
			return // only an interrupted attempt that has taken effect is as good as a success
		}
		close(d.recovered)
	}
	d.cluster.serve("data")
}

// strike ends all nodes, at a moment when the survivor is in sync.
func (d *disaster) strike() {
	<-d.due
	c := newClient(nil)
	for tick := time.Tick(100 * time.Millisecond); ; <-tick {
		info, _ := c.sendTo("localhost"+port, "INFO", "replication")
		field := func(name string) string { return respclient.InfoField(info.Text, name) }
		if field("ember_in_sync_replicas") == "2" && field("ember_in_sync") != "0" {
			close(d.struck)
			os.Exit(1)
		}
	}
}

// victim is the program of a host that loses its disk. After the recovery it has a new one.
func (d *disaster) victim(stopped func()) {
	if closed(d.struck) {
		stopped()
		<-d.recovered
		d.cluster.serve("new")
		return
	}
	go func() {
		<-d.struck
		os.Exit(1)
	}()
	d.cluster.serve("data")
}

// forgetFailedNodes is the last step of the procedure in docs/store/recovery.md.
func forgetFailedNodes(address string) {
	c := newClient(nil)
	nodes, _ := c.sendTo(address, "CLUSTER", "NODES")
	for line := range strings.Lines(nodes.Text) {
		if fields := strings.Fields(line); slices.Contains(strings.Split(fields[2], ","), "fail") {
			c.sendTo(address, "CLUSTER", "FORGET", fields[0])
		}
	}
}
