package embertest_test

import (
	"compress/gzip"
	"encoding/base64"
	"flag"
	"io"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ember-cluster/ember/embertest"
	"github.com/ember-cluster/ember/internal/testing/longtest"
)

// selected is a flag, so that the test also shows that the repeated runs inherit flags.
var selected = flag.String("failure", "", "the failure that TestFailures produces, in a child process")

// failures are simulations that must fail, with patterns for their output.
var failures = map[string]struct {
	run  func(*testing.T, *embertest.Sim)
	want []string
}{
	"report": {
		func(t *testing.T, c *embertest.Sim) {
			addr := c.Addrs()[0]
			for i := range 51 {
				if i == 5 {
					c.LoseReply("INCR")
					c.Fault("pause hosts=" + c.Primary("n") + " for=1s")
				}
				send(c.Dial, addr, "INCR n")
			}
			t.Fatal("counted twice")
		},
		[]string{
			`counted twice`, `seed 1 failed`,
			`\(5 more\)\s+\S+s  fault: pause hosts=node-1 for=1s\s+\S+s  app → node-1  INCR n: executed, but the reply was lost: 6 \(after 1`,
			`s  app → node-1  INCR n: 7\s+\(41 more\)`,
			`failed in 10 of 10 further runs`, `go test -run '\^TestFailures\$/\^seed=1\$'`, `page: +\S+\.html`,
		},
	},
	"mutex": {
		func(t *testing.T, c *embertest.Sim) {
			var mutex sync.Mutex
			var workers sync.WaitGroup
			for range 2 {
				workers.Go(func() { getLocked(&mutex, func() { send(c.Dial, c.Addrs()[0], "GET key") }) })
			}
			workers.Wait()
		},
		[]string{`Waiting for the mutex:\s+\S+getLocked`, `likely holder:\s+\S+\.send(?s:.*)getLocked`},
	},
	"leak": {
		func(*testing.T, *embertest.Sim) { go func() { select {} }() },
		[]string{`have not ended with the test(?s:.*)report_test.go`},
	},
	"scripts and slots": {
		func(t *testing.T, c *embertest.Sim) {
			t.Fatal(send(c.Dial, c.Addrs()[0], "EVALSHA "+strings.Repeat("0", 40)+" 1 a", `EVAL "return 1" 1 a`, "MGET a b"))
		},
		[]string{`seed 1 failed\s+\S+s  app → node-1  EVAL "return 1"`, `hint: .* set Options.Standalone`},
	},
	"allowed leak": {
		func(t *testing.T, _ *embertest.Sim) {
			go func() { select {} }()
			t.Error("its own failure")
		},
		[]string{`its own failure(?s:.*)seed 1 failed`},
	},
	"boot": {
		func(_ *testing.T, c *embertest.Sim) { c.Boot("worker", func() {}) },
		[]string{`Boot: the application can crash only if(?s:.*)goroutines.Main`},
	},
	"fault": {
		func(_ *testing.T, c *embertest.Sim) { c.Fault("crash hosts=app") },
		[]string{`report_test.go:\d+: embertest: Fault: the fault crash can affect only nodes`},
	},
}

func getLocked(mutex *sync.Mutex, get func()) {
	mutex.Lock()
	defer mutex.Unlock()
	get()
}

func TestFailures(t *testing.T) {
	if name := *selected; name != "" {
		if name == "mutex" { // in the others, a slow write of the report would count as a hang
			embertest.SetCheckInterval(20 * time.Millisecond)
		}
		embertest.Sweep(t, 5, embertest.Options{AllowGoroutines: name == "allowed leak"}, failures[name].run)
		return
	}
	longtest.StartsPrograms(t)
	for name, failure := range failures {
		t.Run(name, func(t *testing.T) {
			child := exec.Command(os.Args[0], "-test.run", "^TestFailures$", "-failure="+name)
			child.Env = append(os.Environ(), "TMPDIR="+t.TempDir(), "SIM_SEEDS=", "EMBERTEST_REPORT=")
			if !strings.Contains(strings.Join(failure.want, ""), "seed 1 failed") {
				child.Env = append(child.Env, "EMBERTEST_REPORT=off")
			}
			output, err := child.CombinedOutput()
			for _, pattern := range failure.want {
				if err == nil || !regexp.MustCompile(pattern).Match(output) {
					t.Fatalf("want a failure that matches %s, got %v:\n%s", pattern, err, output)
				}
			}
			if name == "report" {
				checkPageHasTimeline(t, output)
			}
		})
	}
}

// checkPageHasTimeline checks that the page that a report names has the report's timeline too.
func checkPageHasTimeline(t *testing.T, report []byte) {
	t.Helper()
	path := regexp.MustCompile(`page: +(\S+)`).FindSubmatch(report)[1]
	page, err := os.ReadFile(string(path))
	if err != nil {
		t.Fatal(err)
	}
	_, packed, _ := strings.Cut(string(page), `packedRun = "`)
	packed, _, _ = strings.Cut(packed, `"`)
	unpacked, err := gzip.NewReader(base64.NewDecoder(base64.URLEncoding, strings.NewReader(packed)))
	if err != nil {
		t.Fatal(err)
	}
	data, err := io.ReadAll(unpacked)
	if err != nil {
		t.Fatal(err)
	}
	if !regexp.MustCompile(`"story":"[^"]*INCR n: executed, but the reply was lost`).Match(data) {
		t.Errorf("the page's summary lacks the timeline: %.500s", data)
	}
}
