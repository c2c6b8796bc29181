package main

import (
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/ember-cluster/ember/linearizability/checker"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines"
)

// TestMain lets the test binary act as the service.
func TestMain(m *testing.M) {
	if os.Getenv("STORE_SERVE") != "" {
		main()
		return
	}
	goroutines.Main(m)
}

func TestDeployment(t *testing.T) {
	t.Setenv("STORE_SERVE", "1")
	if err := runDemo(t.Output(), os.Args[0]); err != nil {
		t.Fatal(err)
	}
}

// faults returns a mix under which state moves often and most requests still succeed. After SIGTERM a
// member leaves, starts again, and gets a share back.
func faults() sim.FaultMix {
	class := func(kind sim.FaultKind, percent int, every time.Duration, most int64, points ...string) sim.FaultClass {
		return sim.FaultClass{
			Kind: kind, On: percent * 10_000, Every: every, Shortest: 100 * time.Millisecond, Longest: time.Second,
			Least: min(1, most), Most: most, Points: points, Stream: fmt.Sprint(points),
		}
	}
	return sim.FaultMix{
		class(sim.FaultPoint, 100, 5*time.Second, 1_000_000, "sigterm"),
		class(sim.FaultPoint, 50, 2*time.Second, 1_000_000, "preempt", "slow-goroutines"),
		class(sim.FaultCrash, 80, 10*time.Second, 8, "write", "name", "sync"),
		class(sim.FaultKill, 30, 15*time.Second, 0),
		class(sim.FaultPause, 30, 10*time.Second, 0),
		class(sim.FaultPartition, 30, 10*time.Second, 0),
		class(sim.FaultReset, 30, 2*time.Second, 0),
	}
}

// The store is linearizable while its state moves under faults.
func TestSimulation(t *testing.T) {
	const keys = 24
	hosts := []string{"a", "b", "c"}
	test := goroutines.Test{Every: 50 * time.Millisecond, Duration: 12 * time.Second, Faults: faults()}
	for _, name := range hosts {
		args := []string{"-http", name + ":80", "-member", name + ":7946", "-seeds", "a:7946,b:7946,c:7946", "-zone", name}
		if name == "c" { // it closes at SIGTERM, and the others leave
			args = append(args, "-restarts")
		}
		env := []string{"STORE_SECRET=at-least-sixteen-bytes"}
		test.Hosts = append(test.Hosts, goroutines.Host{Name: name, Package: ".", Args: args, Env: env})
	}
	history := goroutines.NewHistory(checker.Model[string, []string, string]{
		Key: func(in []string) string { return in[2] },
		Step: func(value string, in []string) (next, reply string) {
			if in[1] == "PUT" {
				return in[3], ""
			}
			return value, value
		},
	}, checker.Options{PorcupineFirst: true})
	// A write would hide the loss of its key, so most requests read.
	test.Input = func(r *sim.Random, n int) []string {
		host, key := hosts[r.IntN(len(hosts))], fmt.Sprint("key-", r.IntN(keys))
		if r.IntN(8) == 0 {
			return []string{host, "PUT", key, fmt.Sprint(n)}
		}
		return []string{host, "GET", key, ""}
	}
	send := func(in []string) error {
		op := history.Call(in)
		reply, err := goroutines.HTTP(in[1], "http://"+in[0]+"/"+in[2], in[3])
		op.End(reply, err)
		return err
	}
	sendForAll := func(method, value string) error {
		for key := range keys {
			if err := send([]string{hosts[key%len(hosts)], method, fmt.Sprint("key-", key), value}); err != nil {
				return err
			}
		}
		return nil
	}
	test.Prepare = func() error { return sendForAll("PUT", "0") }
	test.Client = func(inputs <-chan []string) {
		for in := range inputs {
			send(in) // a request may fail during the faults
		}
	}
	test.Recovered = func() error { return sendForAll("GET", "") }
	test.Options.Seeds.First, test.Options.Seeds.Last = 1, 3
	if directory := os.Getenv("STORE_FAILURES"); directory != "" {
		test.Options.Directory, test.Options.ShrinkFor = directory, time.Second
	}
	goroutines.Run(t, test)
}
