package main

import (
	"bytes"
	"os"
	"strconv"
	"testing"

	"github.com/ember-cluster/ember/internal/server/servertest"
)

// TestDevLeavesNobodyBehind kills the parent, who can say nothing to its nodes then.
func TestDevLeavesNobodyBehind(t *testing.T) {
	port := neighbours(t, 2)
	d := startDev(t, "--nodes", "2", "--port", strconv.Itoa(port), "--dir", t.TempDir())
	first, second := d.read(`process (\d+)`)[1], d.read(`process (\d+)`)[1]
	d.read("^Stop everything")
	if err := d.command.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	servertest.Await(t, "the nodes end too", func() bool { return processIsGone(first) && processIsGone(second) })
}

// processIsGone reports whether a process is gone, or only waits for somebody to take note of that.
func processIsGone(id string) bool {
	status, err := os.ReadFile("/proc/" + id + "/status")
	return err != nil || bytes.Contains(status, []byte("(zombie)"))
}
