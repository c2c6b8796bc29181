package realnodetest

import (
	"bytes"
	"os"
	"strconv"
	"testing"

	"github.com/ember-cluster/ember/internal/server/servertest"
)

// The nodes exit when their parent is killed, although it cannot signal them.
func TestDevLeavesNoOrphans(t *testing.T) {
	t.Parallel()
	port := servertest.FreePorts(t, 2)[0]
	d := startDev(t, "--nodes", "2", "--port", strconv.Itoa(port), "--dir", t.TempDir())
	first, second := d.read(`process (\d+)`)[1], d.read(`process (\d+)`)[1]
	d.read("^Stop everything")
	if err := d.command.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	servertest.Await(t, "the nodes exit", func() bool { return processIsGone(first) && processIsGone(second) })
}

// processIsGone reports whether a process has exited. A zombie counts as exited.
func processIsGone(id string) bool {
	status, err := os.ReadFile("/proc/" + id + "/status")
	return err != nil || bytes.Contains(status, []byte("(zombie)"))
}
