//go:build linux && (amd64 || arm64)

package goroutines_test

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines"
)

// serveShop calls a cache from another goroutine, and then a bank.
func serveShop() {
	http.HandleFunc("/pay", func(w http.ResponseWriter, _ *http.Request) {
		cache := must(net.Dial("tcp", "cache:6379"))
		defer cache.Close()
		go io.WriteString(cache, "*2\r\n$3\r\nget\r\n$5\r\nprice\r\n")
		must(io.ReadAll(cache))
		if _, err := goroutines.Fetch("POST", "https://bank.example/charges", `{"amount":5}`, "Authorization: secret"); err != nil {
			http.Error(w, "sorry", http.StatusInternalServerError)
		}
	})
	http.HandleFunc("/echo", func(w http.ResponseWriter, r *http.Request) { w.Write(must(io.ReadAll(r.Body))) })
	var active atomic.Int32
	http.HandleFunc("/pool", func(w http.ResponseWriter, _ *http.Request) {
		defer active.Add(-1)
		if active.Add(1) > 4 {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
		time.Sleep(10 * time.Millisecond)
	})
	check(http.ListenAndServe(":80", nil))
}

func serveCache() {
	for listener := must(net.Listen("tcp", ":6379")); ; {
		c := must(listener.Accept())
		must(io.ReadFull(c, make([]byte, 24)))
		io.WriteString(c, "$1\r\n5\r\n")
		c.Close()
	}
}

// TestShop is run by TestStories, which chooses its variant with the words of SHOP.
func TestShop(t *testing.T) {
	has := func(word string) bool { return strings.Contains(os.Getenv("SHOP"), word) }
	bank := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") == "secret" {
			w.WriteHeader(http.StatusCreated)
		}
	})
	test := goroutines.Test{
		Hosts: []goroutines.Host{
			{Name: "shop", Main: serveShop, Isolated: has("isolated")}, {Name: "cache", Main: serveCache, StandIn: true},
			goroutines.API("bank.example", bank),
		},
		Clients: 1, Client: func(<-chan []string) {
			goroutines.Inject(sim.Fault{Kind: sim.FaultPoint, Point: "lose-reply", Hosts: []string{"bank.example"}, Amount: 1e6})
			goroutines.HTTP("POST", "http://shop/pay", "")
		},
		Faults: noFaults, Duration: time.Second, RecoveryTime: 5 * time.Second, Strict: has("strict"), Options: seeds(t, 1),
	}
	switch {
	case has("tolerant"):
		test.Tolerate = []string{"HTTP 500"}
	case has("crowd"):
		test.Crowd, test.Options.Seeds.Last = 6, 4
		test.Input = func(*sim.Random, int) []string { return []string{"http://shop/pool"} }
		test.Client = func(inputs <-chan []string) {
			for in := range inputs {
				goroutines.HTTP("GET", in[0], "")
			}
		}
	case has("echo"):
		url := "http://shop/echo"
		if has("secure") {
			url = "https://bank.example/"
		}
		test.Client = func(<-chan []string) {
			var all sync.WaitGroup
			for i := range 6 {
				all.Go(func() { goroutines.HTTP("POST", url, fmt.Sprint(i)) })
			}
			all.Wait()
			t.Error("enough")
		}
	case has("stale"):
		if has("worker") {
			test.Hosts = append(test.Hosts, goroutines.Host{Name: "worker", Main: func() {
				fmt.Fprintln(os.Stdout, "bad job")
				os.Exit(1)
			}})
		}
		test.Recovered = func() error {
			return fmt.Errorf("stale: %d", must(goroutines.Fetch("GET", "http://shop/old", "")).Status)
		}
	}
	goroutines.Run(t, test)
}

func TestStories(t *testing.T) {
	const story = `violation: HTTP 500\n.*A client-1 POST http://shop/pay → 500 "sorry".*A   cache: shop GET price → 5\n` +
		`.*A   shop POST https://bank.example/charges {"amount":5} → 201, but shop gets EOF\n.*its reply is lost`
	for variant, want := range map[string]string{
		"strict":          story,
		"strict isolated": story,
		"strict tolerant": `1 lose-reply\n[^\n]*Trouble: 1 × HTTP 500 \(seed 1\)\n--- PASS`,
		"crowd":           `Trouble: \d × HTTP 503 \(seed 4\)\n--- PASS`,
		"stale worker":    `stalled: recovery\n.*worker last exited.*bad job`,
		"echo secure":     `(200 \(perhaps to a concurrent request\).*){6}`,
		"echo":            `(echo "(0" → 200 "0|1" → 200 "1|2" → 200 "2|3" → 200 "3|4" → 200 "4|5" → 200 "5)"\n.*){6}`,
		"stale":           `violation: final state\n.*checker GET http://shop/old → 404 [^\n]*\(\d times\).*stale: 404`,
	} {
		if _, output := rerun("TestShop", "SHOP="+variant, "SIM_SHRINK_FOR=1ns"); !regexp.MustCompile("(?s)" + want).MatchString(output) {
			t.Errorf("%s: want a match of %s\n%s", variant, want, output)
		}
	}
}
