package servedtest

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/internal/tools/reshard"
	"github.com/ember-cluster/ember/sim/goroutines"
)

const (
	markRebalanced      = "a rebalance has moved slots during the faults"
	markRebalanceFailed = "a rebalance failed"
)

// An operator balances a cluster by memory and by traffic in turn. The two disagree, so slots keep
// moving while faults strike the nodes and the operator's machine. The clients' history must be
// linearizable. Afterwards one run balances the memory, and self-repair leaves the result alone.
func TestSimulatedRebalance(t *testing.T) {
	c := newCluster("node", 2, 1, map[string]string{"appendfsync": "always", "cluster-slot-stats-enabled": "yes"})
	o := &rebalanceOperator{cluster: c, ending: make(chan struct{})}
	w := newWorkload(c)
	test := w.test()
	test.Every = 20 * time.Millisecond
	test.Prepare = o.fillOneShard
	test.Hosts = append(test.Hosts, goroutines.Host{Name: "operator", Main: o.main})
	test.Recovered = func() error {
		if err := o.finish(); err != nil {
			return err
		}
		return w.recovered()
	}
	simulate(t, test, 8, markWritten, markRebalanced, markRebalanceFailed)
}

// A rebalanceOperator runs `embernode rebalance` again and again. Its fields survive a crash of its
// machine.
type rebalanceOperator struct {
	cluster *cluster
	runs    int
	ending  chan struct{}
	// outcome is that of the last run, after the faults.
	outcome atomic.Pointer[error]
}

// fillOneShard writes values that no client uses to the lower half of the slots.
func (o *rebalanceOperator) fillOneShard() error {
	c := newClient(o.cluster.addresses())
	for i := range 200 {
		key := fmt.Sprint("filler", i)
		if slots.Of([]byte(key)) >= slots.Count/2 {
			continue
		}
		if _, err := c.do("SET", key, strings.Repeat("v", 200)); err != nil {
			return err
		}
	}
	return nil
}

func (o *rebalanceOperator) main() {
	for !closed(o.ending) {
		<-time.After(500 * time.Millisecond)
		by := [][]string{{"--by", "memory"}, {"--by", "traffic", "--sample", "2s"}}[o.runs%2]
		switch output, ok := o.rebalance(by...); {
		case !ok:
			goroutines.Mark(markRebalanceFailed)
		case strings.Contains(output, "Moved "):
			goroutines.Mark(markRebalanced)
		}
	}
	for ; ; <-time.After(time.Second) {
		if output, ok := o.rebalance("--by", "memory"); ok && !strings.Contains(output, "has failed") {
			break
		}
	}
	err := o.checkBalanced()
	o.outcome.Store(&err)
	select {}
}

// rebalance asks the nodes in turn, because any of them may be down.
func (o *rebalanceOperator) rebalance(args ...string) (output string, ok bool) {
	var text strings.Builder
	out := io.MultiWriter(&text, os.Stderr)
	host := o.cluster.names[o.runs/2%len(o.cluster.names)]
	o.runs++
	status := reshard.Rebalance(append(args, "--host", host, "--port", port[1:]), out, out)
	return text.String(), status == 0
}

// checkBalanced gives self-repair the time to move slots, and then makes a dry run.
func (o *rebalanceOperator) checkBalanced() error {
	<-time.After(5 * time.Second)
	if output, _ := o.rebalance("--by", "memory", "--dry-run"); !strings.Contains(output, "No slots need to move.") {
		return fmt.Errorf("the memory is not balanced:\n%s", output)
	}
	return nil
}

// finish returns an error until the operator has found the cluster balanced.
func (o *rebalanceOperator) finish() error {
	if !closed(o.ending) {
		close(o.ending)
	}
	if outcome := o.outcome.Load(); outcome != nil {
		return *outcome
	}
	return errors.New("the last rebalance has not ended")
}
