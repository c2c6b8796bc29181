package main

import (
	"errors"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines"
	"github.com/ember-cluster/ember/sim/simtest"
)

func TestMain(m *testing.M) { goroutines.Main(m) }

var nodes = []string{"n1", "n2", "n3"}

// send asks the nodes in turn, until one is the leader.
func send(method, key, value string) (reply string, err error) {
	for _, node := range nodes {
		reply, err = goroutines.HTTP(method, "http://"+node+"/keys/"+key, value)
		isRefused := errors.Is(err, goroutines.ErrRefused) || err != nil && strings.Contains(err.Error(), "421")
		if !isRefused {
			return reply, err
		}
	}
	return "", errors.Join(goroutines.ErrRefused, err)
}

// TestStore checks that the store is linearizable. Writes to the disks fail only with WRITES=fail.
func TestStore(t *testing.T) {
	var test goroutines.Test
	test.Options.Seeds = simtest.Seeds{First: 1, Last: 3}
	for _, name := range nodes {
		host := goroutines.Host{Name: name, Package: ".", Env: []string{"NAME=" + name, "NODES=" + strings.Join(nodes, ",")}}
		host.OrderedDirectories, host.Options.AtomicSectors = true, true // as on ext4
		test.Hosts = append(test.Hosts, host)
	}
	test.Allow = func(f sim.Fault, _ []sim.Fault) bool {
		failsWrites := f.Kind == sim.FaultDiskWriteError || f.Kind == sim.FaultDiskFull
		return !failsWrites || os.Getenv("WRITES") == "fail"
	}
	test.Prepare = func() error {
		goroutines.HTTP("POST", "http://n1/bootstrap", "") // the write shows whether it has worked
		_, err := send("PUT", "first", "1")
		return err
	}
	test.UseStore(
		func(key string) (string, error) { return send("GET", key, "") },
		func(key, value string) error { _, err := send("PUT", key, value); return err })
	goroutines.Run(t, test)
}

// TestFoundRun replays the failure that a sweep has found. Its file says what happens.
func TestFoundRun(t *testing.T) {
	test := exec.Command(os.Args[0], "-test.run=^TestStore$")
	test.Env = append(os.Environ(), "SIM_REPLAY=testdata/found/lost-entries.sim")
	output, err := test.CombinedOutput()
	if !strings.Contains(string(output), "truncates /log") || !strings.Contains(string(output), "violation: linearizability") {
		t.Errorf("the run does not lose entries: %v\n%s", err, output)
	}
}
