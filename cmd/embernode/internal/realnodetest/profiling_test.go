package realnodetest

import (
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/testing/nodetest"
)

var profilesLine = regexp.MustCompile(`msg="pprof server started" address=(\S+)`)

func TestRaceProfiles(t *testing.T) {
	t.Parallel()
	p := nodetest.Start(t, t.TempDir(), "--pprof", "127.0.0.1:0")
	match := profilesLine.FindStringSubmatch(p.Log.String())
	if match == nil {
		t.Fatalf("no address in the log:\n%s", p.Log)
	}
	for path, want := range map[string]string{
		"":                    "profile?debug=1",
		"goroutine?debug=1":   "goroutine profile:",
		"heap?debug=1":        "heap profile:",
		"profile?seconds=1":   "\x1f\x8b", // compressed
		"cmdline":             "--pprof",
		"nosuch":              "Unknown profile",
		"allocs?debug=1":      "heap profile:",
		"threadcreate?debug=": "\x1f\x8b",
	} {
		response, err := http.Get("http://" + match[1] + "/debug/pprof/" + path)
		if err != nil {
			t.Fatal(err)
		}
		body, err := io.ReadAll(response.Body)
		response.Body.Close()
		if err != nil || !strings.Contains(string(body), want) {
			t.Errorf("%q: %v, %.100q", path, err, body)
		}
	}
	servertest.Dial(t, p.Address()).Expect("PONG", "PING")
	expectError(t, nodetest.StartFails(t, t.TempDir(), "--pprof", match[1]), "pprof", "address already in use")
	for _, address := range []string{"0.0.0.0:6060", "10.0.0.1:6060", "6060", "localhost:6060"} {
		expectError(t, nodetest.StartFails(t, t.TempDir(), "--pprof", address), "must be a loopback address")
	}
}
