package main

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/linearizability/checker"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines"
	"github.com/ember-cluster/ember/sim/simtest"
)

func TestMain(m *testing.M) { goroutines.Main(m) }

var nodes = []string{"node-1", "node-2", "node-3"}

var errRefused = errors.New("refused")

// A client sends requests to the node that answered its last one.
type client struct{ node int }

// send tries the nodes until one does not refuse the request.
func (c *client) send(method, path, body string) (reply string, err error) {
	var refusals []error
	for range nodes {
		if reply, err = sendTo(nodes[c.node], method, path, body); err == nil {
			return reply, nil
		}
		c.node = (c.node + 1) % len(nodes)
		if !errors.Is(err, errRefused) {
			return "", err
		}
		refusals = append(refusals, err)
	}
	return "", errors.Join(refusals...)
}

func sendTo(node, method, path, body string) (string, error) {
	web := http.Client{Timeout: 500 * time.Millisecond}
	response, err := web.Do(must(http.NewRequest(method, "http://"+node+path, strings.NewReader(body))))
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	reply, err := io.ReadAll(response.Body)
	switch {
	case err != nil || response.StatusCode == http.StatusOK:
		return string(reply), err
	case response.StatusCode == http.StatusMisdirectedRequest:
		return "", fmt.Errorf("%s %w: %s", node, errRefused, strings.TrimSpace(string(reply)))
	}
	return "", fmt.Errorf("%s: %s", node, reply)
}

// TestRaft checks that the store is linearizable, and that it serves again after the faults.
func TestRaft(t *testing.T) {
	var test goroutines.Test
	test.Options.Seeds = simtest.Seeds{First: 1, Last: 10}
	test.Every = 50 * time.Millisecond
	env := []string{"NODES=" + strings.Join(nodes, ",")}
	for _, name := range []string{"SNAPSHOTS", "READS", "TIMEOUTS"} {
		env = append(env, name+"="+os.Getenv(name))
	}
	for _, name := range nodes {
		host := goroutines.Host{Name: name, Package: ".", Env: env}
		// The fast way, in which the runs in testdata were found.
		if os.Getenv("GLOBALS") == "shared" {
			host.Package, host.Main = "", main
		}
		test.Hosts = append(test.Hosts, host)
	}
	test.Input = func(r *sim.Random, n int) []string { // method, path, body
		if os.Getenv("TRANSFERS") == "on" && r.IntN(2) == 0 {
			return []string{"POST", "/leader/" + nodes[r.IntN(len(nodes))], ""}
		}
		key := fmt.Sprint("/keys/", r.IntN(2))
		if r.IntN(10) < 5 {
			return []string{"PUT", key, fmt.Sprint(n)}
		}
		return []string{"GET", key, ""}
	}
	history := goroutines.NewHistory(checker.Model[string, []string, string]{
		Key:   func(in []string) string { return in[1] },
		Reads: func(in []string) bool { return in[0] != "PUT" },
		Step: func(value string, in []string) (next, reply string) {
			if in[0] == "PUT" {
				value = in[2]
			}
			return value, value
		},
	}, checker.Options{})
	test.Client = func(inputs <-chan []string) {
		var c client
		for in := range inputs {
			if in[0] == "POST" {
				c.send(in[0], in[1], in[2]) // a transfer may fail, and changes no key
				continue
			}
			op := history.Call(in)
			if reply, err := c.send(in[0], in[1], in[2]); err == nil {
				op.Return(reply)
			} else if errors.Is(err, errRefused) {
				op.Refuse()
			}
		}
	}
	applied := map[int]string{}
	test.Invariant = func(_, line string) error { // all nodes apply the same commands
		var index int
		if _, err := fmt.Sscanf(line, "index %d", &index); err != nil {
			return nil // another line
		}
		if other, found := applied[index]; found && other != line {
			return fmt.Errorf("another node has printed %q", other)
		}
		applied[index] = line
		return nil
	}
	var last client
	test.Recovered = func() error {
		_, err := last.send("PUT", "/keys/last", "1")
		return err
	}
	goroutines.Run(t, test)
}

// TestFoundRuns replays the failures that sweeps have found. Each file says what happens.
func TestFoundRuns(t *testing.T) {
	for _, run := range []struct{ name, variable, want string }{
		{"stale-read", "READS=local", "violation: linearizability"},
		{"lost-snapshot", "SNAPSHOTS=plain", "panic: log not found"},
		{"stale-leader", "TIMEOUTS=short", "violation: invariant"},
		{"endless-transfer", "TRANSFERS=on", "refused: leadership transfer in progress"},
	} {
		test := exec.Command(os.Args[0], "-test.run=^TestRaft$")
		test.Env = append(os.Environ(), run.variable, "GLOBALS=shared", "SIM_REPLAY=testdata/found/"+run.name+".sim")
		output, err := test.CombinedOutput()
		if _, verdict, _ := strings.Cut(string(output), "--- FAIL"); !strings.Contains(verdict, run.want) {
			t.Errorf("%s does not fail with %q: %v\n%s", run.name, run.want, err, verdict)
		}
	}
}
