package realnodetest

import (
	"io"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/testing/nodetest"
)

// httpGet returns the status and the body of a request to the node's HTTP port.
func httpGet(t *testing.T, p *nodetest.Process, path string) string {
	t.Helper()
	match := regexp.MustCompile(`over HTTP" address=(\S+)`).FindStringSubmatch(p.Log.String())
	if match == nil {
		t.Fatalf("no address in the log:\n%s", p.Log)
	}
	response, err := http.Get("http://" + match[1] + path)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	return response.Status + " " + string(body)
}

func TestRaceMetricsAndStatusOfANode(t *testing.T) {
	t.Parallel()
	p := nodetest.StartWithAllSlots(t, "--http-address", "127.0.0.1:0", "--availability-zone", "east")
	c := servertest.Dial(t, p.Address())
	c.Expect("OK", "SET", "a", "1")
	for path, parts := range map[string][]string{
		"/livez":        {"200 OK ok"},
		"/readyz":       {"200 OK ok"},
		"/debug/pprof/": {"404"},
		"/metrics": {
			"\nember_ready 1\n", "\nember_keys 1\n", "\nember_cluster_ok 1\n", "\nember_commands_total{command=\"set\"} 1\n", `zone="east"`,
			"\nember_command_duration_seconds_count ", "\ngo_goroutines ",
		},
	} {
		got := httpGet(t, p, path)
		for _, part := range parts {
			if !strings.Contains(got, part) {
				t.Errorf("%s lacks %q:\n%s", path, part, got)
			}
		}
	}
	if out, _, status := runOnce(t, "status", "--port", strconv.Itoa(p.Port)); status != 0 || !strings.Contains(out, "east  primary") {
		t.Errorf("exit status %d:\n%s", status, out)
	}
	c.Expect("OK", "CLUSTER", "DELSLOTS", "7")
	if out, _, status := runOnce(t, "status", p.Address()); status != 3 || !strings.Contains(out, "No shard owns the slots 7.") {
		t.Errorf("exit status %d:\n%s", status, out)
	}
	if _, _, status := runOnce(t, "status", "7000"); status != 4 {
		t.Errorf("exit status %d for a wrong command line", status)
	}
}

func TestNodeIsNotReadyBeforeItHasJoined(t *testing.T) {
	t.Parallel()
	alone := nodetest.Start(t, t.TempDir(), "--http-address", "127.0.0.1:0")
	p := nodetest.Start(t, t.TempDir(), "--http-address", "127.0.0.1:0", "--seed-peers", alone.Address()+"@"+strconv.Itoa(alone.BusPort))
	if got := httpGet(t, p, "/readyz"); !strings.HasPrefix(got, "503") {
		t.Errorf("/readyz: %s", got)
	}
	if got := httpGet(t, p, "/livez"); !strings.HasPrefix(got, "200") {
		t.Errorf("/livez: %s", got)
	}
}
