package ember_test

import (
	"context"
	"errors"
	"fmt"
	"log" //nolint:depguard // slog.Default writes to it
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"runtime/metrics"
	"strings"
	"testing"

	"github.com/ember-cluster/ember"
	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/testing/longtest"
)

// start starts a node, in a new directory unless c has one, and connects to it.
func start(t *testing.T, c ember.Config) (*ember.Node, *servertest.Client) {
	t.Helper()
	if c.Dir == "" {
		c.Dir = t.TempDir()
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel() // must not stop the node
	n, err := ember.Start(ctx, c)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = n.Close() }) // tests that care about the error call Close themselves
	return n, servertest.Dial(t, n.Addr())
}

func stop(t *testing.T, n *ember.Node) {
	t.Helper()
	if err := n.Close(); err != nil {
		t.Fatal(err)
	}
}

func seed(n *ember.Node) []string { return []string{n.Addr() + "@" + n.BusAddr()} }

func openFiles(t *testing.T) int {
	t.Helper()
	entries, err := os.ReadDir("/dev/fd")
	if err != nil {
		t.Fatal(err)
	}
	return len(entries)
}

func runtimeSettings() string {
	samples := []metrics.Sample{{Name: "/gc/gogc:percent"}, {Name: "/gc/gomemlimit:bytes"}}
	metrics.Read(samples)
	return fmt.Sprint(runtime.GOMAXPROCS(0), samples[0].Value.Uint64(), samples[1].Value.Uint64())
}

// Each start serves at once, with the keys of the earlier ones, and leaves the process as it was.
func TestRestartsKeepKeysAndLeakNothing(t *testing.T) {
	servertest.ForEachDriver(t, func(t *testing.T, loop string) {
		config := ember.Config{Dir: t.TempDir(), Init: true, Settings: map[string]string{"loop": loop}}
		settings := runtimeSettings()
		var goroutines, files int
		for i := range longtest.Pick(2, 10) {
			n, c := start(t, config)
			c.Expect(fmt.Sprint(i+1), "INCR", "starts")
			c.Call("BGSAVE") // Close has to end the dump
			stop(t, n)
			c.Close()
			if i == 0 { // the runtime has opened its poller by now
				goroutines, files = runtime.NumGoroutine(), openFiles(t)
			}
		}
		if now := openFiles(t); now > files {
			t.Errorf("%d files are open, %d after the first start", now, files)
		}
		servertest.Await(t, "the goroutines end", func() bool { return runtime.NumGoroutine() <= goroutines })
		if now := runtimeSettings(); now != settings {
			t.Errorf("the runtime's settings changed from %s to %s", settings, now)
		}
	})
}

func TestNodesFormACluster(t *testing.T) {
	first, a := start(t, ember.Config{Init: true})
	_, b := start(t, ember.Config{Seeds: seed(first)})
	_, c := start(t, ember.Config{Seeds: seed(first)})
	a.Expect("OK", "SET", "key", "value")
	for _, client := range []*servertest.Client{b, c} {
		client.Expect("MOVED 12539 "+first.Addr(), "GET", "key")
		servertest.Await(t, "all nodes are known", func() bool {
			return strings.Contains(client.Call("CLUSTER", "INFO"), "cluster_known_nodes:3")
		})
	}
}

// cancelOn is a log that cancels a context when a message is written.
type cancelOn struct {
	message string
	cancel  context.CancelFunc
}

func (c cancelOn) Write(line []byte) (int, error) {
	if strings.Contains(string(line), "msg="+c.message) {
		c.cancel()
	}
	return len(line), nil
}

func TestStartEndsWithItsContext(t *testing.T) {
	silent, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	dir, peer := t.TempDir(), silent.LocalAddr().String()
	logger := slog.New(slog.NewTextHandler(cancelOn{"listening", cancel}, nil))
	_, err = ember.Start(ctx, ember.Config{Dir: dir, Seeds: []string{peer + "@" + peer}, Logger: logger})
	if !errors.Is(err, context.Canceled) || !strings.Contains(err.Error(), "check that the seeds ["+peer) {
		t.Fatalf("Start returned %v", err)
	}
	t.Log(err)
	start(t, ember.Config{Dir: dir}) // the directory is unlocked
}

func TestNodeWithoutSlotsWarnsAndCanBeGivenSome(t *testing.T) {
	var output strings.Builder
	defer log.SetOutput(log.Writer())
	log.SetOutput(&output) // that of slog.Default
	dir := t.TempDir()
	n, c := start(t, ember.Config{Dir: dir})
	const plain = "CLUSTERDOWN Hash slot not served"
	if got := c.Call("SET", "key", "value"); !strings.HasPrefix(got, plain) || !strings.Contains(got, "set Config.Init") {
		t.Errorf("SET: %q", got)
	}
	c.Expect("OK", "CLUSTER", "ADDSLOTS", "0")
	c.Expect(plain, "SET", "key", "value")
	c.Expect("OK", "CLUSTER", "ADDSLOTSRANGE", "1", "16383")
	stop(t, n)
	start(t, ember.Config{Dir: dir})
	if strings.Count(output.String(), "set Config.Init") != 1 {
		t.Errorf("want a warning at the first start only, got %q", output.String())
	}
}

func TestShutdownClosesDone(t *testing.T) {
	n, c := start(t, ember.Config{})
	c.Command("SHUTDOWN")
	<-n.Done()
	stop(t, n)
}

func TestCloseEndsAMigrate(t *testing.T) {
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	host, port, _ := net.SplitHostPort(silent.Addr().String())
	n, c := start(t, ember.Config{Init: true})
	c.Expect("OK", "SET", "key", "value")
	c.Command("MIGRATE", host, port, "key", "0", "3600000")
	conn, err := silent.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	stop(t, n)
	servertest.Await(t, "the node closes the connection", func() bool {
		_, err := conn.Write([]byte("+"))
		return err != nil
	})
}

func TestCloseReportsAFailedSave(t *testing.T) {
	dir := t.TempDir()
	n, c := start(t, ember.Config{Dir: dir, Init: true, Settings: map[string]string{"appendonly": "no", "save": "3600 1"}})
	c.Expect("OK", "SET", "key", "value")
	if err := os.Mkdir(filepath.Join(dir, "dump.rdb"), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := n.Close(); err == nil || !strings.Contains(err.Error(), "cannot save the dump") {
		t.Errorf("Close returned %v", err)
	}
}

func TestSettings(t *testing.T) {
	_, c := start(t, ember.Config{Settings: map[string]string{
		"requirepass": "two words", "MaxMemory": "1mb", "user": "alice on >secret +ping", "rename-command": `flushall ""`,
		"enable-protected-configs": "yes",
	}})
	c.Expect("OK", "AUTH", "two words")
	c.Expect("maxmemory 1048576", "CONFIG", "GET", "maxmemory")
	c.Expect("loop net", "CONFIG", "GET", "loop")
	for want, command := range map[string][]string{
		"unknown command": {"FLUSHALL"},
		"embedded node":   {"CONFIG", "SET", "logfile", filepath.Join(t.TempDir(), "log")},
	} {
		if got := c.Call(command...); !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q", command, got, want)
		}
	}
	c.Expect("OK", "AUTH", "alice", "secret")
}

func TestStartRejects(t *testing.T) {
	dir, locked := t.TempDir(), t.TempDir()
	n, _ := start(t, ember.Config{Dir: locked})
	for want, config := range map[string]ember.Config{
		"Dir is required":          {},
		"Config.Addr":              {Dir: dir, Addr: "7000"},
		"address already in use":   {Dir: dir, Addr: n.Addr(), Settings: map[string]string{"cluster-port": "1"}},
		"seed-peers":               {Dir: dir, Seeds: []string{"no port"}},
		"did you mean 'maxmemory'": {Dir: dir, Settings: map[string]string{"maxmemroy": "1"}},
		"whole process":            {Dir: dir, Settings: map[string]string{"daemonize": "yes"}},
		"use Config.Init":          {Dir: dir, Settings: map[string]string{"cluster-init": "yes"}},
		locked:                     {Dir: locked},
	} {
		if _, err := ember.Start(t.Context(), config); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
