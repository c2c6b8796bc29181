package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/linearizability/checker"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines"
)

// TestMain lets the test binary act as the service.
func TestMain(m *testing.M) {
	if os.Getenv("COUNTER_SERVE") != "" {
		main()
		return
	}
	goroutines.Main(m)
}

func TestDeployment(t *testing.T) {
	t.Setenv("COUNTER_SERVE", "1")
	t.Setenv("COUNTER_SECRET", "at-least-sixteen-bytes")
	if err := runDemo(t.Context(), t.Output(), os.Args[0], false, 0); err != nil {
		t.Fatal(err)
	}
}

func TestDurableDeployment(t *testing.T) {
	t.Setenv("COUNTER_SERVE", "1")
	t.Setenv("COUNTER_SECRET", "at-least-sixteen-bytes")
	for _, fill := range []int{0, 5} {
		if err := runDemo(t.Context(), t.Output(), os.Args[0], true, fill); err != nil {
			t.Fatal(err)
		}
	}
}

func faults() sim.FaultMix {
	class := func(kind sim.FaultKind, every time.Duration) sim.FaultClass {
		return sim.FaultClass{Kind: kind, On: 700_000, Every: every, Shortest: 100 * time.Millisecond, Longest: 3 * time.Second}
	}
	return sim.FaultMix{
		class(sim.FaultKill, 2*time.Second),
		class(sim.FaultPause, 8*time.Second),
		class(sim.FaultPartition, 8*time.Second),
		class(sim.FaultReset, 4*time.Second),
	}
}

// The counters are linearizable while six members form two shards under faults.
func TestSimulation(t *testing.T) { simulate(t, false) }

// With -durable that holds however many hosts lose their power.
func TestDurableSimulation(t *testing.T) { simulate(t, true) }

func simulate(t *testing.T, durable bool) {
	const keys = 16
	hosts := []string{"a", "b", "c", "d", "e", "f"}
	test := goroutines.Test{Every: 50 * time.Millisecond, Duration: 10 * time.Second, Faults: faults()}
	if durable {
		test.Faults[0].Kind, test.Faults[0].On, test.Faults[0].Every = sim.FaultCrash, 1_000_000, 500*time.Millisecond
	}
	// Otherwise only the hosts of one zone stop, because the state is lost if a whole shard does.
	test.Allow = func(f sim.Fault, _ []sim.Fault) bool {
		return durable || !f.Kind.Down() || !slices.ContainsFunc(f.Hosts, func(host string) bool { return host != "a" && host != "d" })
	}
	for i, name := range hosts {
		args := []string{"-http", name + ":80", "-member", name + ":7946", "-seeds", "a:7946,b:7946,c:7946", "-zone", hosts[i%3]}
		args = append(args, fmt.Sprint("-durable=", durable))
		env := []string{"COUNTER_SECRET=at-least-sixteen-bytes"}
		test.Hosts = append(test.Hosts, goroutines.Host{Name: name, Package: ".", Args: args, Env: env})
	}
	history := goroutines.NewHistory(checker.Model[int, []string, string]{
		Key: func(in []string) string { return in[2] },
		Step: func(count int, in []string) (next int, reply string) {
			if in[1] == "POST" {
				count++
			}
			return count, strconv.Itoa(count)
		},
	}, checker.Options{PorcupineFirst: true})
	test.Input = func(r *sim.Random, _ int) []string {
		return []string{hosts[r.IntN(len(hosts))], []string{"GET", "POST"}[r.IntN(2)], fmt.Sprint("key-", r.IntN(keys))}
	}
	send := func(in []string) error {
		op := history.Call(in)
		reply, err := goroutines.HTTP(in[1], "http://"+in[0]+"/"+in[2], "")
		op.End(strings.TrimSpace(reply), err)
		return err
	}
	sendForAll := func(method string) error {
		for key := range keys {
			if err := send([]string{hosts[key%len(hosts)], method, fmt.Sprint("key-", key)}); err != nil {
				return err
			}
		}
		return nil
	}
	test.Prepare = func() error { return sendForAll("POST") }
	test.Client = func(inputs <-chan []string) {
		for in := range inputs {
			send(in) // a request may fail during the faults
		}
	}
	test.Recovered = func() error { return sendForAll("GET") }
	test.Options.Seeds.First, test.Options.Seeds.Last = 1, 2
	if directory := os.Getenv("COUNTER_FAILURES"); directory != "" {
		test.Options.Directory, test.Options.ShrinkFor = directory, time.Second
	}
	goroutines.Run(t, test)
}

// Hosts that run in the test's process share its package variables. The simulator blames those for a
// connection that outlives its host, so neither package replicated nor memberhttp may keep one there.
func TestSimulationWithSharedVariables(t *testing.T) {
	test := goroutines.Test{Every: 50 * time.Millisecond, Duration: 10 * time.Second, Faults: faults()[:1]}
	test.Faults[0].On = 1_000_000
	for _, name := range []string{"a", "b", "c"} {
		c := config{http: name + ":80", member: name + ":7946", seeds: "a:7946,b:7946,c:7946", dir: "state", durable: true}
		run := func() { fmt.Fprintln(os.Stdout, serve(context.Background(), c)) }
		test.Hosts = append(test.Hosts, goroutines.Host{Name: name, Main: run, Env: []string{"COUNTER_SECRET=at-least-sixteen-bytes"}})
	}
	test.Input = func(r *sim.Random, _ int) []string { return []string{test.Hosts[r.IntN(len(test.Hosts))].Name} }
	send := func(host string) error {
		_, err := goroutines.HTTP("POST", "http://"+host+"/key", "")
		return err
	}
	test.Client = func(inputs <-chan []string) {
		for in := range inputs {
			send(in[0]) // a request may fail during the faults
		}
	}
	test.Recovered = func() error { return errors.Join(send("a"), send("b"), send("c")) }
	test.Options.Seeds.First, test.Options.Seeds.Last = 1, 4
	goroutines.Run(t, test)
}

// An Apply that reads the clock fails the simulation. The bug is planted with an overlay, so that
// main.go stays as a user would write it.
func TestApplyThatReadsTheClockIsFound(t *testing.T) {
	source, err := os.ReadFile("main.go")
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	planted, overlay := filepath.Join(dir, "main.go"), filepath.Join(dir, "overlay.json")
	for path, text := range map[string]string{
		planted: strings.Replace(string(source), "[string(entry)]++", "[string(entry)] = int(time.Now().UnixMicro())", 1),
		overlay: fmt.Sprintf(`{"Replace": {"main.go": %q}}`, planted),
	} {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	sweep := exec.Command("go", "test", "-vet=off", "-run=^TestSimulation$")
	sweep.Env = append(os.Environ(), "GOFLAGS="+os.Getenv("GOFLAGS")+" -overlay="+overlay, "COUNTER_FAILURES="+dir)
	output, err := sweep.CombinedOutput()
	if t.Logf("%s", output); err == nil || !strings.Contains(string(output), "Apply is not deterministic: in slot") {
		t.Error("the sweep has not found the bug: ", err)
	}
}
