package main

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/ember-cluster/ember/linearizability/checker"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines"
	"github.com/ember-cluster/ember/sim/simtest"
)

func TestMain(m *testing.M) { goroutines.Main(m) }

// send pads values, so that they span sectors and fill memtables.
func send(method, key, value string) (string, error) {
	if method == http.MethodPut {
		value += strings.Repeat(" ", 2000)
	}
	request, err := http.NewRequest(method, "http://store/"+key, strings.NewReader(value))
	if err != nil {
		return "", err
	}
	response, err := (&http.Client{Timeout: 500 * time.Millisecond}).Do(request)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	reply, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode != http.StatusOK {
		err = errors.New(string(reply))
	}
	return strings.TrimSpace(string(reply)), err
}

// TestPebble checks that no acknowledged write is lost, and that the database opens again.
func TestPebble(t *testing.T) {
	const ms = time.Millisecond
	test := goroutines.Test{Duration: 5 * time.Second, Every: 20 * ms}
	test.Options.Seeds = simtest.Seeds{First: 1, Last: 10}
	test.Tolerate = []string{"cgo"} // with cgo, Pebble allocates its memory in C
	test.Hosts = []goroutines.Host{{
		Name: "store", Package: ".", Args: []string{fmt.Sprint("-sync=", os.Getenv("SYNC") != "off")},
		OrderedDirectories: os.Getenv("DIRECTORIES") != "posix",
	}}
	test.Faults = sim.FaultMix{
		{Kind: sim.FaultCrash, On: 1_000_000, Every: 500 * ms, Shortest: ms, Longest: 50 * ms, Most: 12},
		{Kind: sim.FaultKill, On: 500_000, Every: time.Second, Shortest: ms, Longest: 50 * ms},
		{Kind: sim.FaultDiskSlow, On: 500_000, Every: time.Second, Shortest: 100 * ms, Longest: time.Second, Least: 2, Most: 20},
		sim.PointClass("preempt"),
	}
	test.Input = func(r *sim.Random, n int) []string { // method, key, value
		key := fmt.Sprint("k", r.IntN(10))
		put, get := []string{"PUT", key, fmt.Sprint(n)}, []string{"GET", key, ""}
		return [][]string{put, put, get, get, {"DELETE", key, ""}}[r.IntN(5)]
	}
	history := goroutines.NewHistory(checker.Model[string, []string, string]{
		Key:   func(in []string) string { return in[1] },
		Reads: func(in []string) bool { return in[0] == "GET" },
		Step: func(value string, in []string) (next, reply string) {
			if in[0] != "GET" {
				value = in[2]
			}
			return value, value
		},
	}, checker.Options{})
	test.Client = func(inputs <-chan []string) {
		for in := range inputs {
			op := history.Call(in)
			if reply, err := send(in[0], in[1], in[2]); err == nil {
				op.Return(reply)
			} else if errors.Is(err, syscall.ECONNREFUSED) {
				op.Refuse()
			}
		}
	}
	test.Recovered = func() error {
		_, err := send("PUT", "last", "1")
		return err
	}
	goroutines.Run(t, test)
}

// TestFoundRuns replays the failures that sweeps have found. Each file says what happens.
func TestFoundRuns(t *testing.T) {
	for _, run := range []struct{ name, variable, want string }{
		{"unsynced-write", "SYNC=off", "violation: linearizability"},
		{"lost-manifest", "DIRECTORIES=posix", "could not open manifest file"},
	} {
		test := exec.Command(os.Args[0], "-test.run=^TestPebble$")
		test.Env = append(os.Environ(), run.variable, "SIM_REPLAY=testdata/found/"+run.name+".sim")
		output, err := test.CombinedOutput()
		if _, verdict, _ := strings.Cut(string(output), "--- FAIL"); !strings.Contains(verdict, run.want) {
			t.Errorf("%s does not fail with %q: %v\n%s", run.name, run.want, err, verdict)
		}
	}
}
