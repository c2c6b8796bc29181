//go:build linux && (amd64 || arm64)

package goroutines_test

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines"
)

func TestPrepareComesBeforeFaultsAndInputs(t *testing.T) {
	boots, attempts, prepared := 0, 0, false
	goroutines.Run(t, goroutines.Test{
		Hosts: hosts(func() { boots++ }), Faults: often(sim.FaultKill, 0), Duration: 5 * time.Second,
		Prepare: func() error {
			if attempts++; attempts < 10 {
				return errors.New("not yet")
			}
			if prepared = true; boots != 1 {
				t.Errorf("%d boots during the preparation", boots)
			}
			return nil
		},
		Input: func(*random.Stream, int) []string { return []string{"input"} },
		Client: func(inputs <-chan []string) {
			for range inputs {
				if !prepared {
					t.Error("an input has come before the preparation")
				}
				if boots > 1 {
					goroutines.Mark("an input after a kill")
				}
			}
		},
		Options: seeds(t, 3, "an input after a kill"),
	})
}

func TestInjectObeysAllowAndThePhase(t *testing.T) {
	var boots [2]int
	kill := func(host string) {
		goroutines.Inject(sim.Fault{Kind: sim.FaultKill, Hosts: []string{host}, For: 3 * time.Second})
		time.Sleep(time.Second)
	}
	goroutines.Run(t, goroutines.Test{
		Hosts: hosts(func() { boots[0]++ }, func() { boots[1]++ }), Faults: noFaults, Allow: sim.AtMostStopped(1), Clients: 1,
		Client: func(<-chan []string) {
			kill("a")
			kill("b") // while a is down
		},
		Recovered: func() error {
			kill("b")
			if time.Sleep(5 * time.Second); boots != [2]int{2, 1} {
				t.Errorf("the hosts have booted %v times", boots)
			}
			return nil
		},
		Options: seeds(t, 1),
	})
}

func TestInvariantCanInjectAndMark(t *testing.T) {
	boots := 0
	goroutines.Run(t, goroutines.Test{
		Hosts: hosts(func() { fmt.Fprintln(os.Stdout, "booted") }), Faults: noFaults,
		Invariant: func(host, _ string) error {
			if boots++; boots == 1 {
				goroutines.Inject(sim.Fault{Kind: sim.FaultKill, Hosts: []string{host}, For: time.Second})
			} else {
				goroutines.Mark("a second boot")
			}
			return nil
		},
		Options: seeds(t, 1, "a second boot"),
	})
}

// TestWorkloads passes, unless BUG is set: then the server forgets every second write.
func TestWorkloads(t *testing.T) {
	forgets := os.Getenv("BUG") != ""
	serve := func() {
		writes, values := 0, map[string][]string{}
		for listener := must(net.Listen("tcp", ":80")); ; {
			c := must(listener.Accept())
			var verb, key, value string
			if _, err := fmt.Fscanln(c, &verb, &key, &value); err != nil {
				verb = ""
			}
			var reply []string
			switch all := values[key]; verb {
			case "add":
				if writes++; !forgets || writes%2 != 0 {
					values[key] = append(all, value)
				}
			case "all":
				reply = all
			case "last":
				reply = all[max(len(all)-1, 0):]
			case "pop":
				reply, values[key] = all[:min(len(all), 1)], all[min(len(all), 1):]
			}
			fmt.Fprintln(c, strings.Join(reply, " "))
			c.Close()
		}
	}
	call := func(verb, key, value string) (string, error) {
		c, err := net.DialTimeout("tcp", "a:80", time.Second)
		if err != nil {
			return "", goroutines.ErrRefused
		}
		defer c.Close()
		c.SetDeadline(time.Now().Add(100 * time.Millisecond))
		fmt.Fprintln(c, verb, key, value)
		reply, err := io.ReadAll(c)
		return strings.TrimSpace(string(reply)), err
	}
	get := func(key string) (string, error) { return call("last", key, "-") }
	put := func(key, value string) error {
		_, err := call("add", key, value)
		return err
	}
	add := func(value string) error { return put("k", value) }
	for _, name := range workloads {
		t.Run(name, func(t *testing.T) {
			test := goroutines.Test{Hosts: hosts(serve), Faults: often(sim.FaultClog, 0), Duration: 10 * time.Second, Options: seeds(t, 3)}
			switch name {
			case "store":
				test.UseStore(get, put)
			case "register":
				test.UseRegister(func() (string, error) { return get("k") }, add)
			case "queue":
				test.UseQueue(add, func() (string, error) { return call("pop", "k", "-") })
			case "log":
				test.UseLog(add, func() ([]string, error) {
					reply, err := call("all", "k", "-")
					return strings.Fields(reply), err
				})
			}
			goroutines.Run(t, test)
		})
	}
}

var workloads = []string{"store", "register", "queue", "log"}

func TestWorkloadsCatchALostWrite(t *testing.T) {
	_, output := rerun("TestWorkloads", "BUG=on", "SIM_SHRINK_FOR=1ns")
	if got := strings.Count(output, "fails: violation: linearizability"); got != len(workloads) {
		t.Errorf("%d of %d workloads fail\n%s", got, len(workloads), output)
	}
}
