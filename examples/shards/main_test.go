package main

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim/goroutines"
)

// TestMain lets the test binary act as the service.
func TestMain(m *testing.M) {
	if os.Getenv("SHARDS_SERVE") != "" {
		main()
	}
	goroutines.Main(m)
}

func freeAddresses(t *testing.T, count int) (addresses []string) {
	for range count {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		defer listener.Close()
		addresses = append(addresses, listener.Addr().String())
	}
	return addresses
}

// awaitServers waits until 30 keys are all served, by exactly count servers.
func awaitServers(t *testing.T, through string, count int) {
	t.Helper()
	client := &http.Client{Timeout: time.Second}
	servers := func() int {
		seen := map[string]bool{}
		for key := range 30 {
			response, err := client.Get(fmt.Sprintf("http://%s/key-%d", through, key))
			if err != nil {
				return 0
			}
			body, _ := io.ReadAll(response.Body)
			response.Body.Close()
			if response.StatusCode != http.StatusOK {
				return 0
			}
			_, server, _ := strings.Cut(string(body), " from ")
			server, _, _ = strings.Cut(server, " ")
			seen[server] = true
		}
		return len(seen)
	}
	for end, tick := time.Now().Add(time.Minute), time.Tick(100*time.Millisecond); servers() != count; <-tick {
		if time.Now().After(end) {
			t.Fatalf("%d servers answer, want %d", servers(), count)
		}
	}
}

func TestServiceSurvivesKill(t *testing.T) {
	addresses := freeAddresses(t, 6)
	web, members := addresses[:3], addresses[3:]
	dirs := []string{t.TempDir(), t.TempDir(), t.TempDir()}
	start := func(i int) (kill func()) {
		process := exec.Command(os.Args[0], "-http", web[i], "-member", members[i], "-seeds", strings.Join(members, ","), "-dir", dirs[i])
		process.Env, process.Stderr = append(os.Environ(), "SHARDS_SERVE=1"), t.Output()
		if err := process.Start(); err != nil {
			t.Fatal(err)
		}
		kill = func() { _, _ = process.Process.Kill(), process.Wait() }
		t.Cleanup(kill)
		return kill
	}
	kill := start(0)
	start(1)
	start(2)
	awaitServers(t, web[1], 3)
	kill()
	awaitServers(t, web[1], 2)
	start(0)
	awaitServers(t, web[0], 3)
}
