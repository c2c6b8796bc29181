//go:build unix

package realnodetest

import (
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/testing/longtest"
	"github.com/ember-cluster/ember/internal/testing/nodetest"
)

// With daemonize, the command exits once the node serves or has failed to start.
func TestDaemonize(t *testing.T) {
	longtest.StartsPrograms(t)
	t.Parallel()
	dir, port := t.TempDir(), strconv.Itoa(servertest.FreePorts(t, 1)[0])
	pidFile := filepath.Join(dir, "pid")
	launch := func() (string, error) {
		node := exec.Command(os.Args[0], "--daemonize", "yes", "--port", port, "--bind", "127.0.0.1", "--dir", dir, "--pidfile", pidFile)
		node.Env = append(os.Environ(), nodetest.AsCommand+"=1", "NOTIFY_SOCKET=")
		output, err := node.CombinedOutput()
		return string(output), err
	}
	if output, err := launch(); err != nil || output != "" {
		t.Fatalf("%v, %s", err, output)
	}
	text, err := os.ReadFile(pidFile)
	if err != nil {
		t.Fatal(err)
	}
	pid, err := strconv.Atoi(strings.TrimSpace(string(text)))
	if err != nil || pid == os.Getpid() {
		t.Fatalf("the pidfile has %q", text)
	}
	t.Cleanup(func() { _ = syscall.Kill(pid, syscall.SIGKILL) }) // in case the test fails early
	c := servertest.Dial(t, "127.0.0.1:"+port)
	c.Expect("PONG", "PING")
	c.Expect("daemonize yes", "CONFIG", "GET", "daemonize")
	output, err := launch()
	if err == nil {
		t.Error("a second node started on the same port")
	}
	expectError(t, output, "in use")
	if err := syscall.Kill(pid, syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	servertest.Await(t, "the node stops", func() bool {
		_, err := os.Stat(pidFile)
		return os.IsNotExist(err)
	})
}
