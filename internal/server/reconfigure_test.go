package server

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/internal/server/logging"
	"github.com/ember-cluster/ember/internal/server/servertest"
)

// CONFIG SET applies the settings that the server, rather than the node, enforces.
func TestRaceSettingsTakeEffect(t *testing.T) {
	servertest.ForEachDriver(t, func(t *testing.T, loop string) {
		_, address := serveInProcess(t, nil, "--loop", loop)
		c := servertest.Dial(t, address)
		c.Expect("OK", "CONFIG", "SET", "maxclients", "1", "loglevel", "debug", "tcp-keepalive", "60")
		c.Expect("maxclients 1 tcp-keepalive 60", "CONFIG", "GET", "maxclients", "tcp-keepalive")
		if got := servertest.Dial(t, address).Text(); got != "ERR max number of clients reached" {
			t.Errorf("the client beyond maxclients got %q", got)
		}
		if info := c.Call("INFO", "stats"); !strings.Contains(info, "rejected_connections:1\r\n") {
			t.Errorf("INFO: %s", info)
		}
		c.Expect("OK", "CONFIG", "SET", "maxclients", "10", "requirepass", "secret")
		other := servertest.Dial(t, address)
		other.Expect("NOAUTH Authentication required.", "PING")
		other.Expect("OK", "AUTH", "secret")
		other.Expect("PONG", "PING")
		c.Expect("OK", "CONFIG", "SET", "proto-max-bulk-len", "1mb")
		other.Command("ECHO", strings.Repeat("x", 1<<20+1))
		if got := other.Text(); got != "ERR Protocol error: invalid bulk length" {
			t.Errorf("a long argument got %q", got)
		}
		got := c.Call("CONFIG", "SET", "maxclients", "4000000000")
		if !strings.HasPrefix(got, "ERR CONFIG SET failed (possibly related to argument 'maxclients') - The operating system is not able") {
			t.Errorf("more clients than files: %q", got)
		}
		c.Expect("maxclients 10", "CONFIG", "GET", "maxclients")
	})
}

// A new timeout applies to existing clients, except subscribers.
func TestTimeoutTakesEffect(t *testing.T) {
	servertest.ForEachDriver(t, func(t *testing.T, loop string) {
		_, address := serveInProcess(t, nil, "--loop", loop)
		idle, listening, busy := servertest.Dial(t, address), servertest.Dial(t, address), servertest.Dial(t, address)
		idle.Expect("PONG", "PING")
		listening.Expect("subscribe news 1", "SUBSCRIBE", "news")
		busy.Expect("OK", "CONFIG", "SET", "timeout", "1")
		servertest.Await(t, "the idle client is closed", func() bool { return busy.Call("CLIENT", "LIST", "ID", "1") == "" })
		busy.Expect("1", "PUBLISH", "news", "hello")
		if got := listening.Text(); got != "message news hello" {
			t.Errorf("the subscriber got %q", got)
		}
		idle.ExpectEOF()
	})
}

// A slow subscriber is closed immediately at the hard limit, and after a delay at the soft limit.
func TestSlowSubscribers(t *testing.T) {
	servertest.ForEachDriver(t, func(t *testing.T, loop string) {
		s, address := serveInProcess(t, nil, "--loop", loop)
		c := servertest.Dial(t, address)
		// keeps the loop below under 30 MB, whatever the socket buffers hold
		message := strings.Repeat("m", 9<<20)
		for _, limits := range []string{"pubsub 30mb 0 0", "pubsub 0 20mb 1"} {
			c.Expect("OK", "CONFIG", "SET", "client-output-buffer-limit", limits)
			slow := servertest.Dial(t, address)
			slow.Expect("subscribe news 1", "SUBSCRIBE", "news")
			for queuedFor(s) < 20<<20 && !t.Failed() {
				c.Expect("1", "PUBLISH", "news", message)
			}
			if limits == "pubsub 30mb 0 0" {
				c.Expect("1", "PUBLISH", "news", message)
				c.Call("PUBLISH", "news", message) // the subscriber may be closed by now
			}
			servertest.Await(t, "the subscriber is closed", func() bool { return connected(s) == 1 })
			slow.Close()
		}
		if info := c.Call("INFO", "stats"); !strings.Contains(info, "client_output_buffer_limit_disconnections:2\r\n") {
			t.Errorf("INFO: %s", info)
		}
	})
}

// queuedFor returns how much is queued for the two clients.
func queuedFor(s *Server) int {
	answer := make(chan int)
	s.loop.mail.post(func() {
		sum := 0
		for client := range core.ClientID(2) {
			sum += s.loop.clients.Queued(client)
		}
		answer <- sum
	})
	return <-answer
}

// CONFIG SET logfile switches or reopens the file. If the file cannot be opened, the command fails
// and the old file stays in use.
func TestTheLogCanBeChanged(t *testing.T) {
	dir := t.TempDir()
	first, second := filepath.Join(dir, "first"), filepath.Join(dir, "second")
	output, err := logging.Open(first, os.Stderr)
	if err != nil {
		t.Fatal(err)
	}
	defer output.Close()
	s, err := Open(parse(t, "--port", "0", "--bind", "127.0.0.1", "--dir", t.TempDir(), "--logfile", first, "--enable-protected-configs", "local"), Options{Log: output.Logger(), Output: output})
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan error)
	go func() { ended <- s.Run(context.Background()) }()
	c := servertest.Dial(t, fmt.Sprintf("127.0.0.1:%d", s.clientPort))
	c.Expect("OK", "CONFIG", "SET", "logfile", second, "log-format", "legacy")
	s.log.Info("in the second")
	refusal := "ERR CONFIG SET failed (possibly related to argument 'logfile') - Can't open the log file: "
	c.Expect(refusal+"No such file or directory", "CONFIG", "SET", "logfile", filepath.Join(dir, "none", "log"))
	c.Expect(refusal+"Is a directory", "CONFIG", "SET", "maxclients", "50", "logfile", dir)
	s.log.Info("still in the second")
	if err := os.Rename(second, second+".1"); err != nil {
		t.Fatal(err)
	}
	output.Reopen()
	servertest.Await(t, "there is a new file", func() bool { _, err := os.Stat(second); return err == nil })
	c.Expect("OK", "CONFIG", "SET", "logfile", second)
	if got := strings.Join(servertest.LogLines(t, second+".1"), "\n"); !strings.Contains(got, "* in the second\n") || !strings.Contains(got, "* still in the second") {
		t.Errorf("the second file has %s", got)
	}
	if got := c.Call("CONFIG", "GET", "logfile"); !strings.Contains(got, second) {
		t.Errorf("CONFIG GET shows %s", got)
	}
	s.loop.stop()
	if err := <-ended; err != nil {
		t.Error(err)
	}
}
