package realnodetest

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/testing/nodetest"
)

// The test acts as systemd.
func TestRaceSupervision(t *testing.T) {
	dir := t.TempDir()
	path, pidFile := filepath.Join(dir, "notify"), filepath.Join(dir, "ember.pid")
	manager, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: path, Net: "unixgram"})
	if err != nil {
		t.Fatal(err)
	}
	defer manager.Close()
	t.Setenv("NOTIFY_SOCKET", path)
	receive := func() string {
		message := make([]byte, 100)
		n, err := manager.Read(message)
		if err != nil {
			t.Fatal(err)
		}
		return string(message[:n])
	}
	p := nodetest.Start(t, t.TempDir(), "--supervised", "systemd", "--pidfile", pidFile,
		"--cluster-init", "--port", fmt.Sprint(servertest.FreePorts(t, 1)[0]))
	got := receive()
	for strings.Contains(got, "EXTEND_TIMEOUT_USEC") {
		got = receive()
	}
	if !strings.HasPrefix(got, "READY=1\n") {
		t.Errorf("unexpected notification %q", got)
	}
	if info := servertest.Dial(t, p.Address()).Call("CLUSTER", "INFO"); !strings.Contains(info, "cluster_state:ok") {
		t.Errorf("the node is reported ready and does not serve:\n%s", info)
	}
	if content, err := os.ReadFile(pidFile); string(content) != fmt.Sprintf("%d\n", p.Command.Process.Pid) || err != nil {
		t.Errorf("the pidfile has %q, %v", content, err)
	}
	if code := p.Stop(syscall.SIGTERM); code != 0 {
		t.Errorf("exit status %d", code)
	}
	if got := receive(); got != "STOPPING=1\n" {
		t.Errorf("unexpected notification %q", got)
	}
	if _, err := os.Stat(pidFile); !os.IsNotExist(err) {
		t.Errorf("the pidfile is left over (%v)", err)
	}
	expectError(t, nodetest.StartFails(t, t.TempDir(), "--supervised", "upstart"), "must be one of the following: no, auto, systemd")
}
