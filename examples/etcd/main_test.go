// Package etcd tests the real command etcd, which the tool directive of go.mod provides.
package etcd

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/linearizability/checker"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines"
	"github.com/ember-cluster/ember/sim/simtest"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

func TestMain(m *testing.M) { goroutines.Main(m) }

var nodes = []string{"node-1", "node-2", "node-3"}

// A client has a connection to each member.
type client map[string]*clientv3.Client

// send performs an input: a node, GET or PUT, a key and a value.
func (c client) send(in []string) (reply string, err error) {
	node, key, value := in[0], in[2], in[3]
	if c[node] == nil {
		if c[node], err = clientv3.New(clientv3.Config{Endpoints: []string{node + ":2379"}, Logger: zap.NewNop()}); err != nil {
			return "", err
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), 500*time.Millisecond)
	defer cancel()
	if in[1] == "PUT" {
		_, err := c[node].Put(ctx, key, value)
		return value, err
	}
	response, err := c[node].Get(ctx, key)
	if err != nil || len(response.Kvs) == 0 {
		return "", err
	}
	return string(response.Kvs[0].Value), nil
}

// TestEtcd checks that the cluster is linearizable, and that each member serves after the faults.
func TestEtcd(t *testing.T) {
	test := goroutines.Test{Duration: 10 * time.Second, Every: 100 * time.Millisecond}
	test.Options.Seeds = simtest.Seeds{First: 1, Last: 10}
	for _, name := range nodes {
		test.Hosts = append(test.Hosts, goroutines.Host{
			Name: name, Package: "go.etcd.io/etcd/server/v3",
			Args: []string{
				"--name", name, "--initial-cluster", "node-1=http://node-1:2380,node-2=http://node-2:2380,node-3=http://node-3:2380",
				"--listen-client-urls", "http://0.0.0.0:2379", "--advertise-client-urls", "http://" + name + ":2379",
				"--listen-peer-urls", "http://0.0.0.0:2380", "--initial-advertise-peer-urls", "http://" + name + ":2380",
				fmt.Sprint("--unsafe-no-fsync=", os.Getenv("SYNC") == "off"), // the planted bug
			},
			OrderedDirectories: os.Getenv("DIRECTORIES") != "posix",
			Options:            sim.HostOptions{AtomicSectors: true}, // as etcd's log assumes
		})
	}
	test.Input = func(r *sim.Random, n int) []string {
		node, key := nodes[r.IntN(len(nodes))], fmt.Sprint("k", r.IntN(2))
		return [][]string{{node, "GET", key, ""}, {node, "PUT", key, fmt.Sprint(n)}}[r.IntN(2)]
	}
	history := goroutines.NewHistory(checker.Model[string, []string, string]{
		Key:   func(in []string) string { return in[2] },
		Reads: func(in []string) bool { return in[1] == "GET" },
		Step: func(value string, in []string) (next, reply string) {
			if in[1] == "PUT" {
				value = in[3]
			}
			return value, value
		},
	}, checker.Options{})
	test.Client = func(inputs <-chan []string) {
		c := client{}
		for in := range inputs {
			op := history.Call(in)
			if reply, err := c.send(in); err == nil {
				op.Return(reply)
			}
		}
	}
	last := client{}
	test.Recovered = func() error {
		for _, node := range nodes {
			if _, err := last.send([]string{node, "PUT", "last", "1"}); err != nil {
				return fmt.Errorf("%s: %w", node, err)
			}
		}
		return nil
	}
	goroutines.Run(t, test)
}

// TestFoundRuns replays the failures that sweeps have found. Each file says what happens.
func TestFoundRuns(t *testing.T) {
	for _, run := range []struct{ name, variable, want string }{
		{"no-fsync", "SYNC=off", "failed to get all reachable pages"},
		{"lost-directory", "DIRECTORIES=posix", "has already been bootstrapped"},
		{"empty-bootstrap", "SYNC=on", "failed to publish local member"},
	} {
		test := exec.Command(os.Args[0], "-test.run=^TestEtcd$")
		test.Env = append(os.Environ(), run.variable, "SIM_REPLAY=testdata/found/"+run.name+".sim")
		output, err := test.CombinedOutput()
		if _, verdict, _ := strings.Cut(string(output), "--- FAIL"); !strings.Contains(verdict, run.want) {
			t.Errorf("%s does not fail with %q: %v\n%s", run.name, run.want, err, verdict)
		}
	}
}
