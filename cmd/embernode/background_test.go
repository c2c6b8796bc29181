package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/ember-cluster/ember/internal/server/servertest"
)

// TestDaemonize has the command end when the node serves, or when it cannot.
func TestDaemonize(t *testing.T) {
	dir, port := t.TempDir(), strconv.Itoa(servertest.FreePorts(t, 1)[0])
	pidFile := filepath.Join(dir, "pid")
	launch := func() (string, error) {
		node := exec.Command(os.Args[0], "--daemonize", "yes", "--port", port, "--bind", "127.0.0.1", "--dir", dir, "--pidfile", pidFile)
		node.Env = append(os.Environ(), asCommand+"=1", "NOTIFY_SOCKET=")
		said, err := node.CombinedOutput()
		return string(said), err
	}
	if said, err := launch(); err != nil || said != "" {
		t.Fatalf("%v, %s", err, said)
	}
	text, err := os.ReadFile(pidFile)
	if err != nil {
		t.Fatal(err)
	}
	pid, err := strconv.Atoi(strings.TrimSpace(string(text)))
	if err != nil || pid == os.Getpid() {
		t.Fatalf("the pidfile has %q", text)
	}
	t.Cleanup(func() { _ = syscall.Kill(pid, syscall.SIGKILL) }) // in case that the test has failed
	c := servertest.Dial(t, "127.0.0.1:"+port)
	c.Expect("PONG", "PING")
	c.Expect("daemonize yes", "CONFIG", "GET", "daemonize")
	said, err := launch()
	if err == nil {
		t.Error("a second node on the same port is a success")
	}
	oneLine(t, said, "in use")
	if err := syscall.Kill(pid, syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	for range 1000 {
		if _, err := os.Stat(pidFile); os.IsNotExist(err) {
			return
		}
		time.Sleep(10 * time.Millisecond) //nolint:forbidigo // it is nobody's child
	}
	t.Error("the node does not stop")
}
