//go:build !race

package main

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/internal/server/servertest"
)

// Whoever deletes much sees it in the process's size soon, as with Redis. What the race detector keeps of each byte stays, so this is not for it.
func TestMemoryIsGivenBack(t *testing.T) {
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
			for offset := 31 << 20; offset >= 0; offset -= 1 << 20 { // zeros alone would take no memory
				c.Expect("33554432", "SETRANGE", fmt.Sprint("{k}", i+1), fmt.Sprint(offset), megabyte)
			}
		}
		if full := resident(); full < 96 {
			t.Fatalf("%d MB for three strings of 32 MB", full)
		}
		c.Call(clear...)
		servertest.Await(t, "what was freed goes back to the system", func() bool { return resident() <= 64 })
	}
}
