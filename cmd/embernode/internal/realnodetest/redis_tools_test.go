package realnodetest

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/testing/longtest"
	"github.com/ember-cluster/ember/internal/testing/nodetest"
)

// tool runs a Redis program against a node and returns its output.
func tool(t *testing.T, name string, p *nodetest.Process, args ...string) string {
	t.Helper()
	address := []string{"-h", "127.0.0.1", "-p", fmt.Sprint(p.Port)}
	out, err := exec.CommandContext(t.Context(), name, append(address, args...)...).CombinedOutput()
	if err != nil {
		t.Errorf("%s %v: %v\n%s", name, args, err, out)
	}
	return string(out)
}

func TestRedisCLI(t *testing.T) {
	longtest.External(t, "redis-cli")
	t.Parallel()
	servertest.ForEachDriver(t, func(t *testing.T, loop string) {
		nodes := nodetest.StartSteadyCluster(t, 2, "--loop", loop)
		for _, test := range []struct {
			args []string
			want string
		}{
			{[]string{"ping"}, "PONG"},
			{[]string{"-c", "set", "foo", "bar"}, "OK"},
			{[]string{"-c", "get", "foo"}, "bar"},
			{[]string{"-c", "-3", "set", "other", "value"}, "OK"},
			{[]string{"cluster", "info"}, "cluster_slots_assigned:16384"},
			{[]string{"config", "get", "maxmemory"}, "maxmemory"},
		} {
			if got := tool(t, "redis-cli", nodes[0], test.args...); !strings.Contains(got, test.want) {
				t.Errorf("redis-cli %v: %s", test.args, got)
			}
		}
		for _, p := range nodes {
			out := tool(t, "redis-cli", p, "--cluster", "check", p.Address())
			if !strings.Contains(out, "[OK] All 16384 slots covered.") {
				t.Errorf("redis-cli --cluster check: %s", out)
			}
		}
	})
}

func TestRedisBenchmark(t *testing.T) {
	longtest.External(t, "redis-benchmark")
	servertest.ForEachDriver(t, func(t *testing.T, loop string) {
		alone, nodes := nodetest.StartWithAllSlots(t, "--loop", loop), nodetest.StartSteadyCluster(t, 2, "--loop", loop)
		for _, test := range []struct {
			node *nodetest.Process
			args []string
		}{
			{alone, []string{"-t", "set,get,incr", "-n", "2000", "-c", "20"}},
			{alone, []string{"-t", "set,get", "-n", "20000", "-P", "16", "-d", "64"}},
			{nodes[0], []string{"--cluster", "-t", "set,get", "-n", "5000", "-r", "1000"}},
		} {
			out := tool(t, "redis-benchmark", test.node, append(test.args, "--csv")...)
			if strings.Contains(out, "Error") || !strings.Contains(out, "\"GET\",") {
				t.Errorf("redis-benchmark %v: %s", test.args, out)
			}
		}
	})
}

// Redis's own clients are stricter about TLS than the test client is.
func TestRedisToolsOverTLS(t *testing.T) {
	longtest.External(t, "redis-cli", "redis-benchmark")
	t.Parallel()
	a, port := servertest.NewAuthority(t), servertest.FreePorts(t, 1)[0]
	nodetest.Start(t, t.TempDir(), a.Flags(port)...)
	c := a.Dial(port, true)
	c.Expect("OK", "CLUSTER", "ADDSLOTSRANGE", "0", "16383")
	a.Issue("server")
	c.Expect("OK", "CONFIG", "SET", "tls-cert-file", a.Path("server.crt"))
	if got := c.Call("CONFIG", "SET", "tls-cert-file", a.Path("nosuch.crt")); got == "OK" {
		t.Error("a missing certificate was accepted")
	}
	cli := &nodetest.Process{Port: port}
	tls := []string{"--tls", "--cacert", a.Path("ca.crt"), "--cert", a.Path("client.crt"), "--key", a.Path("client.key")}
	if got := tool(t, "redis-cli", cli, append(tls, "set", "key", "value")...); got != "OK\n" {
		t.Errorf("redis-cli: %s", got)
	}
	got := tool(t, "redis-benchmark", cli, append(tls, "-t", "set,get", "-n", "2000", "-P", "4", "--csv")...)
	if !strings.Contains(got, `"GET",`) || strings.Contains(got, "Error") {
		t.Errorf("redis-benchmark: %s", got)
	}
}
