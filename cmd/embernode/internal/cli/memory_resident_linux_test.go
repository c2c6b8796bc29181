//go:build long && !race

package cli

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/internal/server/servertest"
)

// The process shrinks soon after large keys are deleted, as Redis does. The race detector never
// releases its shadow memory, so this file is not built with it.
func TestMemoryIsReleased(t *testing.T) {
	t.Parallel()
	p := start(t, t.TempDir(), "--cluster-init")
	c := servertest.Dial(t, fmt.Sprint("127.0.0.1:", p.port))
	servertest.Await(t, "the cluster", func() bool { return strings.Contains(c.Call("CLUSTER", "INFO"), "cluster_state:ok") })
	resident := func() int {
		t.Helper()
		status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", p.command.Process.Pid))
		if err != nil {
			t.Fatal(err)
		}
		_, rest, _ := strings.Cut(string(status), "VmRSS:")
		var kilobytes int
		if _, err := fmt.Sscan(rest, &kilobytes); err != nil {
			t.Fatal(err)
		}
		return kilobytes >> 10
	}
	megabyte := strings.Repeat("x", 1<<20)
	for _, clear := range [][]string{{"DEL", "{k}1", "{k}2", "{k}3"}, {"FLUSHALL"}} {
		for i := range 3 {
			// zero pages would not be resident
			for offset := 31 << 20; offset >= 0; offset -= 1 << 20 {
				c.Expect("33554432", "SETRANGE", fmt.Sprint("{k}", i+1), fmt.Sprint(offset), megabyte)
			}
		}
		if full := resident(); full < 96 {
			t.Fatalf("%d MB for three strings of 32 MB", full)
		}
		c.Call(clear...)
		servertest.Await(t, "freed memory returns to the system", func() bool { return resident() <= 64 })
	}
}
