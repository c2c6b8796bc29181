//go:build linux && (amd64 || arm64)

package goroutines_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ember-cluster/ember/linearizability/checker"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines"
	"github.com/ember-cluster/ember/sim/simtest"
)

// serveFromMemory is a key-value service that a restart empties.
func serveFromMemory(address string) func() {
	return func() {
		var mutex sync.Mutex
		values := map[string]string{}
		check(http.ListenAndServe(address, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			body, err := io.ReadAll(r.Body)
			mutex.Lock()
			defer mutex.Unlock()
			switch value, found := values[r.URL.Path]; {
			case err != nil:
			case r.Method == http.MethodPut:
				values[r.URL.Path] = string(body)
			case r.URL.Path == "/":
				fmt.Fprint(w, strings.Join(slices.Sorted(maps.Values(values)), " "))
			case found:
				fmt.Fprint(w, value)
			default:
				http.NotFound(w, r)
			}
		})))
	}
}

func getKey(key string) (string, error) { return goroutines.HTTP("GET", "http://db/"+key, "") }

func putKey(key, value string) error {
	_, err := goroutines.HTTP("PUT", "http://db/"+key, value)
	return err
}

func useSet(test *goroutines.Test) {
	test.UseSet(func(value string) error { return putKey(value, value) }, func() ([]string, error) {
		values, err := getKey("")
		return strings.Fields(values), err
	})
}

// sendOnly is a client that wants no answer.
func sendOnly(network string) func(<-chan []string) {
	return func(<-chan []string) {
		time.Sleep(time.Second)
		must(must(net.Dial(network, "db:80")).Write([]byte("GET")))
	}
}

// failAfterPowerLoss never starts again once it has lost a write.
func failAfterPowerLoss() {
	if text, err := os.ReadFile("state"); err == nil && string(text) != "complete" {
		fmt.Fprintln(os.Stderr, "the state is damaged")
		os.Exit(1)
	}
	check(os.WriteFile("state", []byte("complete"), 0o600))
	check(must(os.Open(".")).Sync())
	serveFromMemory(":80")()
}

func unlockInSecondBoot() {
	if os.Mkdir("booted", 0o700) != nil {
		new(sync.Mutex).Unlock() // a fatal error
	}
	select {}
}

// TestSwept is run by TestSweepsAreReported, which chooses its system with SUBJECT.
func TestSwept(t *testing.T) {
	db := goroutines.Host{Name: "db", Main: serveFromMemory(":80")}
	test := goroutines.Test{Faults: noFaults, Duration: 2 * time.Second, RecoveryTime: 30 * time.Second, Options: seeds(t, 2)}
	test.Client = func(<-chan []string) {
		time.Sleep(time.Second)
		_, _ = getKey("a")
	}
	switch os.Getenv("SUBJECT") {
	case "wrong-port":
		db.Main = serveFromMemory(":8080")
	case "loopback":
		db.Main = serveFromMemory("localhost:80")
	case "wrong-name":
		db.Name = "database"
	case "mute":
		db.Main = hosts(func() { must(net.Listen("tcp", ":80")) })[0].Main
	case "tolerated":
		db.Main, test.Tolerate = serveFromMemory(":8080"), []string{"no answer"}
	case "partitioned":
		test.Faults = sim.FaultMix{{Kind: sim.FaultPartition, On: 1e6, Every: time.Second / 50, Shortest: time.Hour, Longest: time.Hour}}
		test.Client = func(<-chan []string) {
			time.Sleep(time.Second)
			_, _ = (&http.Client{Timeout: time.Second / 2}).Head("http://db")
		}
	case "sends-tcp":
		test.Client = sendOnly("tcp")
	case "sends-udp":
		test.Client = sendOnly("udp")
	case "short":
		test.Faults, test.Options.Seeds, test.Options.For = nil, simtest.Seeds{}, time.Nanosecond
	case "writes-kept":
		test.UseWrites(getKey, putKey)
	case "writes-late":
		begun := time.Now()
		test.UseWrites(func(key string) (string, error) {
			if time.Since(begun) < 10*time.Second {
				return "", nil
			}
			return getKey(key)
		}, putKey)
	case "writes-lost":
		test.Faults = often(sim.FaultKill, 0)
		test.UseWrites(getKey, putKey)
	case "set-kept":
		useSet(&test)
	case "set-lost":
		test.Faults = often(sim.FaultKill, 0)
		useSet(&test)
	case "crash-loop":
		db.Main, test.Faults, test.RecoveryTime = failAfterPowerLoss, often(sim.FaultCrash, 0), time.Minute
		test.UseStore(getKey, putKey)
	case "long":
		db.Main, test.Faults, test.RecoveryTime = failAfterPowerLoss, often(sim.FaultCrash, 0), 3*time.Minute
		attempts := 0
		test.UseStore(func(key string) (string, error) {
			attempts++
			return fmt.Sprint(attempts), nil
		}, func(string, string) error { return errors.New("no") })
		test.Every, test.Duration = 20*time.Millisecond, 10*time.Second
	case "aimed":
		db.Main, test.Faults, test.Options.ShrinkFor = failAfterPowerLoss, often(sim.FaultCrash, 3), 0
	case "fatal":
		db.Main, test.Faults = unlockInSecondBoot, often(sim.FaultKill, 0)
		test.Input = func(_ *sim.Random, n int) []string { return []string{fmt.Sprint(n)} }
		test.Every = 50 * time.Millisecond
	}
	test.Hosts = []goroutines.Host{db}
	goroutines.Run(t, test)
}

func TestSweepsAreReported(t *testing.T) {
	const unanswered, passed = `no client got an answer from a host in any run.*`, `2 runs passed in \S+ seeds 1..2, \S+ of virtual time`
	const loss = `db: the power loss has destroyed`
	for subject, want := range map[string]string{
		"answered":    passed + `, the clients got 6 answers. Faults: none`,
		"wrong-port":  unanswered + `dialed: db:80\s+Ports on which the hosts listened: db:8080\n`,
		"loopback":    unanswered + `listened: db:80 \(only on loopback\)`,
		"wrong-name":  unanswered + `dialed: none\s+Names that no host has: db\s+Ports [^\n]*: database:80\n`,
		"mute":        unanswered + `dialed: db:80\s+Ports [^\n]*: db:80\n`,
		"tolerated":   passed,
		"partitioned": passed + `. Faults`,
		"sends-tcp":   passed,
		"sends-udp":   passed,
		"short":       `8 runs passed.* Faults: [^\n]*\d+ crash, [^\n]*\d+ failing-dns, [^\n]*\d+ sigterm`,
		"writes-kept": passed + `, \d+ of \d+ operations succeeded`,
		"writes-late": passed,
		"writes-lost": `fails: violation: lost write.*put key-(\d+) \d+ was acknowledged, but the key reads as ""`,
		"set-kept":    passed,
		"set-lost":    `fails: violation: lost write.*add \d+ was acknowledged, but is not listed`,
		"crash-loop":  `crash hosts=db.*` + loss + `.*is damaged.*lines that repeat[^\n]*(\n[^\n]*){1,5}stalled: recovery`,
		"long":        `\d+ lines are left out.*crash hosts=db.*` + loss + `.*violation`,
		"aimed":       `crash hosts=db for=1ms.*crash: the power fails at once`,
		"fatal":       `input client[^\n]*\s+\S+  kill hosts=db.*All boots of db share their package variables.*\[running\]`,
	} {
		t.Run(subject, func(t *testing.T) {
			limit := "SIM_SHRINK_FOR=1ns"
			if subject == "aimed" {
				limit = "NONE="
			}
			ok, output := rerun("TestSwept", "SUBJECT="+subject, limit)
			if ok != strings.Contains(want, "runs passed") || !regexp.MustCompile("(?s)"+want).MatchString(output) {
				t.Errorf("passed %t, want a match of %s\n%s", ok, want, output)
			}
		})
	}
}

func TestHTTPRefusesOnlyWhatHadNoEffect(t *testing.T) {
	once(t, func() {
		check(http.ListenAndServe(":80", http.RedirectHandler("http://a:81", http.StatusSeeOther)))
	}, func() {
		time.Sleep(time.Second)
		if _, err := goroutines.HTTP("PUT", "http://a:81", ""); !errors.Is(err, goroutines.ErrRefused) {
			t.Errorf("at a closed port: %v", err)
		}
		if _, err := goroutines.HTTP("PUT", "http://a", ""); err == nil || errors.Is(err, goroutines.ErrRefused) {
			t.Errorf("after a redirect: %v", err)
		}
	})
}

// The name of each operation begins with the outcome that it must have.
func TestEndRecordsRefusalsFromErrors(t *testing.T) {
	history := goroutines.NewHistoryFunc(func(seen []checker.Invocation[string, string]) checker.Report {
		for _, o := range seen {
			if got := o.Outcome.String(); !strings.HasPrefix(o.Input, got+":") {
				return checker.Report{Verdict: checker.Undecided, Err: fmt.Errorf("the outcome of %q is %s", o.Input, got)}
			}
		}
		return checker.Report{}
	})
	once(t, func() {
		mux := http.NewServeMux()
		mux.HandleFunc("/slow", func(http.ResponseWriter, *http.Request) { time.Sleep(time.Minute) })
		mux.HandleFunc("/fast", func(http.ResponseWriter, *http.Request) {})
		check(http.ListenAndServe(":80", mux))
	}, func() {
		time.Sleep(time.Second)
		put := func(name string, urls ...string) {
			op, reply, err := history.Call(name), "", error(nil)
			for _, url := range urls {
				reply, err = goroutines.HTTP("PUT", url, "")
			}
			op.End(reply, err)
		}
		put("ok: a reply", "http://a/fast")
		put("failed: a closed port", "http://a:81")
		put("failed: an unknown name", "http://nowhere")
		put("unknown: a timeout", "http://a/slow")
		put("unknown: a timeout, and then a closed port", "http://a/slow", "http://a:81")
		history.Call("failed: the user says so").End("", fmt.Errorf("not the leader: %w", goroutines.ErrRefused))
		history.Call("unknown: it may be in a queue").End("", context.DeadlineExceeded)
		op := history.Call("failed: a dial")
		_, err := net.Dial("tcp", "a:81")
		op.End("", err)
	})
}
