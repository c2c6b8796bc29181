package daemon

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/ember-cluster/ember/internal/server/config"
	"github.com/ember-cluster/ember/internal/server/logging"
	"github.com/ember-cluster/ember/internal/server/servertest"
)

func TestHugePagesCanBeDisabled(t *testing.T) {
	for word, want := range map[string]bool{"no": true, "yes": false, "YES": false} {
		if asked := newHost(parse(t, "--disable-thp", word), &memoryBudget{}).Allocated != nil; asked != want {
			t.Errorf("disable-thp %s: huge pages requested: %v", word, asked)
		}
	}
	if _, err := config.Parse([]string{"--disable-thp", "maybe"}, io.Discard); err == nil {
		t.Error("disable-thp accepts maybe")
	}
}

// The epoll loop needs a processor to itself. The net loop does not, and extra ones slow it down.
func TestThreads(t *testing.T) {
	for _, test := range []struct {
		loop, threads string
		want          int
	}{{config.LoopNet, "1", 1}, {config.LoopNet, "3", 3}, {config.LoopEpoll, "1", 3}, {config.LoopEpoll, "4", 4}} {
		c := parse(t)
		c.Loop = config.LoopKind(test.loop)
		if err := c.IOThreads.UnmarshalText([]byte(test.threads)); err != nil {
			t.Fatal(err)
		}
		if got := threads(c); got != test.want {
			t.Errorf("%d threads with the loop %s and io-threads %s, want %d", got, test.loop, test.threads, test.want)
		}
	}
}

func TestShouldDaemonize(t *testing.T) {
	t.Setenv("NOTIFY_SOCKET", "")
	c := parse(t, "--daemonize", "yes", "--supervised", "systemd")
	if !shouldDaemonize(c, nil) || shouldDaemonize(c, os.Stderr) || shouldDaemonize(parse(t), nil) {
		t.Error("only the parent process with daemonize yes may daemonize")
	}
	t.Setenv("NOTIFY_SOCKET", "/run/systemd/notify")
	if shouldDaemonize(c, nil) {
		t.Error("a supervised node daemonizes")
	}
}

func TestProfilesShowNoSecrets(t *testing.T) {
	args := []string{"embernode", "--port", "7000", "--requirepass", "s3cret", "--Cluster-Secret=s3cret", "--masterauth", "two", "s3cret", "--dir", "d"}
	want := "embernode --port 7000 --requirepass (redacted) --Cluster-Secret=(redacted) --masterauth (redacted) (redacted) --dir d"
	if got := strings.Join(withoutSecrets(args), " "); got != want {
		t.Errorf("got %s", got)
	}
}

func TestSignalReopensTheLog(t *testing.T) {
	path := filepath.Join(t.TempDir(), "log")
	output, err := logging.Open(path, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	defer output.Close()
	reopenLogOn(output, syscall.SIGHUP)
	if err := os.Rename(path, path+".1"); err != nil {
		t.Fatal(err)
	}
	self, err := os.FindProcess(os.Getpid())
	if err != nil {
		t.Fatal(err)
	}
	if err := self.Signal(syscall.SIGHUP); err != nil {
		t.Fatal(err)
	}
	servertest.Await(t, "the new file has a line", func() bool { info, err := os.Stat(path); return err == nil && info.Size() > 0 })
}
