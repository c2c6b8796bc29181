package daemon

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/internal/server"
	"github.com/ember-cluster/ember/internal/server/config"
	"github.com/ember-cluster/ember/internal/server/servertest"
)

type fakeNode struct {
	notReady string
	snapshot server.Snapshot
	err      error
}

func (n *fakeNode) WhyNotReady(context.Context) (string, error) { return n.notReady, n.err }

func (n *fakeNode) Snapshot(context.Context) (*server.Snapshot, error) { return &n.snapshot, n.err }

func get(node inspector, path string) (status int, body string) {
	response := httptest.NewRecorder()
	newHandler(node, slog.New(slog.DiscardHandler)).ServeHTTP(response, httptest.NewRequest(http.MethodGet, path, nil))
	return response.Code, response.Body.String()
}

func TestProbes(t *testing.T) {
	for name, c := range map[string]struct {
		node                 fakeNode
		live, ready, metrics int
		reason               string
	}{
		"ready":     {fakeNode{}, 200, 200, 200, "ok"},
		"not ready": {fakeNode{notReady: "loading"}, 200, 503, 200, "loading"},
		"starting":  {fakeNode{err: server.ErrNotRunning}, 200, 503, 200, "starting"},
		"stuck":     {fakeNode{err: errors.New("stuck")}, 503, 503, 500, "stuck"},
	} {
		live, _ := get(&c.node, "/livez")
		ready, reason := get(&c.node, "/readyz")
		metrics, _ := get(&c.node, "/metrics")
		if live != c.live || ready != c.ready || metrics != c.metrics || !strings.Contains(reason, c.reason) {
			t.Errorf("%s: livez %d, readyz %d %q, metrics %d", name, live, ready, reason, metrics)
		}
	}
}

func TestIdleConnectionsKeepNoProbeOut(t *testing.T) {
	address := fmt.Sprint("127.0.0.1:", servertest.FreePorts(t, 1)[0])
	s, err := serveHTTP(config.ListenAddr(address), &fakeNode{}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	idle := make([]net.Conn, maxHTTPConnections)
	for i := range idle {
		if idle[i], err = net.Dial("tcp", address); err != nil {
			t.Fatal(err)
		}
		defer idle[i].Close()
	}
	response, err := http.Get("http://" + address + "/livez")
	if err != nil {
		t.Fatal(err)
	}
	response.Body.Close()
	idle[0].SetReadDeadline(time.Now().Add(httpTimeout / 2))
	if _, err := idle[0].Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
		t.Errorf("the oldest connection is still open: %v", err)
	}
}

// A script chooses the codes of its errors. None may break the format or fail the scrape.
func TestLabelValuesAreEscaped(t *testing.T) {
	long := strings.Repeat("é", maxLabel)
	node := &fakeNode{snapshot: server.Snapshot{Statistics: command.Summary{
		Errors: map[string]uint64{`A"}\`: 1, "B\xff": 2, "B\xfe": 3, "x" + long: 4, "x" + long + "y": 5},
	}}}
	status, body := get(node, "/metrics")
	for _, want := range []string{`{code="A\"}\\"} 1`, `{code="B?"} 5`, `é?"} 9`} {
		if status != http.StatusOK || !strings.Contains(body, want+"\n") {
			t.Fatalf("status %d, and no %s in:\n%s", status, want, body)
		}
	}
}

func TestWaitsAreMetrics(t *testing.T) {
	node := &fakeNode{snapshot: server.Snapshot{Info: map[string]string{
		"ember_wait_replica": "count=3,usec=1500000,le_250=1,le_1000000=2",
		"ember_member1":      "id=bb,addr=b:1,wait_usec=1500000,recent_wait_percent=18,slow=1,throttles=1",
		"aof_fsyncs":         "count=2,usec=250000,le_1000=1",
	}}}
	_, body := get(node, "/metrics")
	for _, want := range []string{
		`ember_wait_duration_seconds_bucket{cause="replica",le="0.00025"} 1`,
		`ember_wait_duration_seconds_bucket{cause="replica",le="+Inf"} 3`,
		`ember_wait_duration_seconds_sum{cause="replica"} 1.5`, `ember_member_wait_seconds_total{address="b:1",member="bb"} 1.5`,
		`ember_member_recent_wait_ratio{address="b:1",member="bb"} 0.18`, `ember_member_slow{address="b:1",member="bb"} 1`,
		`ember_member_throttles_writes{address="b:1",member="bb"} 1`,
		`ember_fsync_duration_seconds_sum 0.25`, `ember_fsync_duration_seconds_bucket{le="0.001"} 1`,
	} {
		if !strings.Contains(body, want+"\n") {
			t.Errorf("there is no %s", want)
		}
	}
}
