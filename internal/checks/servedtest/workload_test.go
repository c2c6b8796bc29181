package servedtest

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/linearizability/checker"
	"github.com/ember-cluster/ember/linearizability/redis"
	"github.com/ember-cluster/ember/sim/goroutines"
)

// The keys of the workload. Each write returns what the one before it has left, so no later write
// can hide a loss.
var (
	counters  = []string{"n1", "n2", "n3", "n4"}
	registers = []string{"r1", "r2", "r3", "r4"}
	keys      = slices.Concat(counters, registers)
)

// chores are the commands that an operator sends to any node. They are not in the history.
var chores = [][]string{{"BGREWRITEAOF"}, {"BGSAVE"}, {"CLUSTER", "FAILOVER"}}

// The marks of the workload.
const (
	markWritten = "a write was acknowledged during the faults"
	markUnknown = "an outcome was unknown"
)

// A workload sends commands to a cluster. They must be linearizable, which also means that no
// acknowledged write is lost.
type workload struct {
	cluster *cluster
	// history has pointers as replies, because a backup shows only later what it has read.
	history *goroutines.History[[]string, *redis.Reply]
}

func newWorkload(c *cluster) *workload { return &workload{c, goroutines.NewHistoryFunc(checkHistory)} }

// checkHistory uses a model of the three commands instead of redis.Check, because only a model can
// treat many equal commands with unknown outcomes as interchangeable.
func checkHistory(seen []checker.Invocation[[]string, *redis.Reply]) checker.Report {
	history := make([]checker.Invocation[[]string, string], len(seen))
	for i, o := range seen {
		history[i] = checker.Invocation[[]string, string]{
			Client: o.Client, Input: o.Input, Outcome: o.Outcome, Call: o.Call, Return: o.Return,
		}
		if o.Outcome == checker.OK {
			history[i].Output = o.Output.String()
		}
	}
	return checker.Model[string, []string, string]{
		Key:   func(command []string) string { return command[1] },
		Reads: func(command []string) bool { return command[0] == "GET" },
		Step:  execute,
	}.Check(history, checker.Options{})
}

// execute runs a command on a number, which is empty if the key does not exist.
func execute(value string, command []string) (next, reply string) {
	old := "nil"
	if value != "" {
		old = strconv.Quote(value)
	}
	switch command[0] {
	case "GET":
		return value, old
	case "GETSET":
		return command[2], old
	case "INCR":
		number, _ := strconv.Atoi(value) // a missing key counts as 0
		next = strconv.Itoa(number + 1)
		return next, next
	}
	panic("no model of " + command[0])
}

// test returns a test of the cluster under all faults.
func (w *workload) test() goroutines.Test {
	return goroutines.Test{
		Hosts: w.cluster.hosts(), Faults: faults(), Duration: 12 * time.Second,
		Clients: 6, Every: 10 * time.Millisecond, Input: w.draw, Client: w.send, Recovered: w.recovered,
	}
}

func (w *workload) draw(r *random.Stream, n int) []string {
	pick := func(words []string) string { return words[r.IntN(len(words))] }
	switch choice := r.IntN(200); {
	case choice == 0:
		return append([]string{"at", pick(w.cluster.names)}, chores[r.IntN(len(chores))]...)
	case choice < 40:
		return []string{"GET", pick(keys)}
	case choice < 120:
		return []string{"INCR", pick(counters)}
	}
	return []string{"GETSET", pick(registers), fmt.Sprint(n)}
}

// maxBacklog is the number of waiting inputs above which a client drops them, so that it finishes
// soon after an outage.
const maxBacklog = 8

func (w *workload) send(inputs <-chan []string) {
	c := newClient(w.cluster.addresses())
	for in := range inputs {
		switch {
		case len(inputs) > maxBacklog:
		case in[0] == "at":
			c.sendTo(in[1]+port, in[2:]...)
		case w.perform(c, in...) == nil && in[0] != "GET":
			goroutines.Mark(markWritten)
		}
	}
}

func (w *workload) perform(c *client, command ...string) error {
	operation := w.history.Call(command)
	reply, err := c.do(command...)
	switch {
	case err == nil:
		operation.Return(&reply)
	case errors.Is(err, errRefused):
		operation.Refuse()
	default:
		goroutines.Mark(markUnknown)
	}
	return err
}

// recovered writes every key once more.
func (w *workload) recovered() error {
	c := newClient(w.cluster.addresses())
	for _, key := range keys {
		if err := w.perform(c, "INCR", key); err != nil {
			return fmt.Errorf("INCR %s: %w", key, err)
		}
	}
	return nil
}
