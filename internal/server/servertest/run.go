package servertest

import (
	"runtime"
	"testing"
	"time"

	"github.com/ember-cluster/ember/internal/testing/freeport"
)

// ForEachDriver runs a test with each client driver that this system supports.
func ForEachDriver(t *testing.T, test func(t *testing.T, loop string)) {
	t.Helper()
	t.Run("net", func(t *testing.T) { test(t, "net") })
	if runtime.GOOS == "linux" {
		t.Run("epoll", func(t *testing.T) { test(t, "epoll") })
	}
}

// Await polls until the condition holds.
func Await(t *testing.T, what string, condition func() bool) {
	t.Helper()
	poll := time.NewTicker(5 * time.Millisecond)
	defer poll.Stop()
	for timeout := time.After(time.Minute); !condition(); {
		select {
		case <-poll.C:
		case <-timeout:
			t.Fatalf("timed out waiting until %s", what)
		}
	}
}

// FreePorts returns n consecutive free ports whose cluster ports are free too. No other test
// process gets them until the test ends.
func FreePorts(t *testing.T, n int) []int {
	t.Helper()
	ports, release, err := freeport.Reserve(n)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(release)
	return ports
}
