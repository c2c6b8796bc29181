package server

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/server/wal"
	"github.com/ember-cluster/ember/storage"
)

// simulatedServer is a running server whose logs are on a simulated disk. Its dumps are real files.
type simulatedServer struct {
	*Server
	*servertest.Client
	t    *testing.T
	disk *servertest.SimulatedDisk
	// stop shuts the server down, and waits for that.
	stop func()
}

func newSimulatedServer(t *testing.T, disk *servertest.SimulatedDisk, args ...string) *simulatedServer {
	t.Helper()
	c := parse(t, append([]string{"--port", "0", "--bind", "127.0.0.1", "--dir", t.TempDir()}, args...)...)
	return &simulatedServer{Server: newServer(c, Options{Log: slog.New(slog.DiscardHandler)}), t: t, disk: disk}
}

// start runs the server, and waits until it has loaded its keys.
func (s *simulatedServer) start() *simulatedServer {
	s.t.Helper()
	if err := s.openOn(s.disk); err != nil {
		s.t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	listening, ended := make(chan struct{}), make(chan error, 1)
	s.options.Hooks.Listening = func(Status) { close(listening) }
	go func() { ended <- s.Run(ctx) }()
	select {
	case <-listening:
	case err := <-ended:
		cancel()
		s.t.Fatalf("the server does not start: %v", err)
	}
	s.Client = servertest.Dial(s.t, fmt.Sprint("127.0.0.1:", s.clientPort))
	s.limitReads(replyTimeout)
	s.stop = sync.OnceFunc(func() {
		s.Client.Close()
		cancel()
		if err := <-ended; err != nil {
			s.t.Errorf("the server ended with %v", err)
		}
	})
	s.t.Cleanup(s.stop)
	return s
}

// replyTimeout fails a test that would otherwise hang.
const replyTimeout = 30 * time.Second

func (s *simulatedServer) limitReads(d time.Duration) {
	s.t.Helper()
	if err := s.Conn.SetReadDeadline(time.Now().Add(d)); err != nil {
		s.t.Fatal(err)
	}
}

// startWithSlots starts a new node that owns all slots.
func startWithSlots(t *testing.T, args ...string) *simulatedServer {
	t.Helper()
	s := newSimulatedServer(t, servertest.NewSimulatedDisk(1), args...).start()
	s.Expect("OK", "CLUSTER", "ADDSLOTSRANGE", "0", "16383")
	return s
}

// afterPowerLoss replaces the server by one that starts from what is synced now.
func (s *simulatedServer) afterPowerLoss(args ...string) *simulatedServer {
	s.t.Helper()
	disk := s.disk.AfterPowerLoss()
	s.stop()
	return newSimulatedServer(s.t, disk, args...).start()
}

// onLoop runs a function on the event loop, after the tasks that are queued.
func (s *simulatedServer) onLoop(f func()) {
	done := make(chan struct{})
	s.loop.mail.post(func() { f(); close(done) })
	<-done
}

// callAcrossSync sends a command while the syncs of a log are held, and fails if the reply comes
// before they may go on. It returns the reply.
func (s *simulatedServer) callAcrossSync(log string, args ...string) string {
	s.t.Helper()
	var held atomic.Bool
	gate := make(chan struct{})
	release := sync.OnceFunc(func() { close(gate) })
	defer release()
	s.disk.OnSync(func(name string, done bool) {
		if strings.HasPrefix(name, log) && !done {
			held.Store(true)
			<-gate
		}
	})
	s.Command(args...)
	servertest.Await(s.t, "the log syncs", func() bool {
		wasHeld := held.Load()
		s.onLoop(func() {})
		s.limitReads(10 * time.Millisecond)
		if reply, err := s.Reply(); !errors.Is(err, os.ErrDeadlineExceeded) {
			s.t.Fatalf("%v got %q (%v) before the sync", args, servertest.FormatReply(reply), err)
		}
		return wasHeld
	})
	release()
	s.limitReads(replyTimeout)
	return s.Text()
}

func TestWriteWaitsForItsSyncUnderAlways(t *testing.T) {
	for name, start := range map[string]func(*testing.T) *simulatedServer{
		"flag": func(t *testing.T) *simulatedServer { return startWithSlots(t, "--appendfsync", "always") },
		"CONFIG SET": func(t *testing.T) *simulatedServer {
			s := startWithSlots(t, "--appendfsync", "no")
			s.Expect("OK", "CONFIG", "SET", "appendfsync", "always")
			return s
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := start(t)
			s.Expect("OK", "SET", "key", "first")
			if got := s.callAcrossSync(wal.DataLogName, "SET", "key", "second"); got != "OK" {
				t.Fatalf("SET got %q", got)
			}
			s.afterPowerLoss().Expect("second", "GET", "key")
		})
	}
}

// Under appendfsync no, the log reports records that it has only written. WAITAOF must not count
// those.
func TestWaitAOFWaitsForASyncOfWrittenRecords(t *testing.T) {
	s := startWithSlots(t, "--appendfsync", "no")
	s.Expect("OK", "SET", "key", "value")
	servertest.Await(t, "the log has reported the record", func() bool { return s.InfoField("persistence", "aof_buffer_length") == "0" })
	if got := s.callAcrossSync(wal.DataLogName, "WAITAOF", "1", "0", "0"); got != "1 0" {
		t.Fatalf("WAITAOF got %q", got)
	}
	s.afterPowerLoss().Expect("value", "GET", "key")
}

func TestConfigurationChangeWaitsForItsSync(t *testing.T) {
	s := newSimulatedServer(t, servertest.NewSimulatedDisk(1), "--appendfsync", "no").start()
	if got := s.callAcrossSync(wal.NodeLogName, "CLUSTER", "ADDSLOTS", "7"); got != "OK" {
		t.Fatalf("ADDSLOTS got %q", got)
	}
	restarted := s.afterPowerLoss()
	servertest.Await(t, "the node has its slot", func() bool { return strings.HasSuffix(restarted.Call("CLUSTER", "NODES"), " 7\n") })
}

// Nothing is left unsynced, not even the records that the last syncs cause.
func TestPowerLossAfterShutdownLosesNothing(t *testing.T) {
	s := startWithSlots(t, "--appendfsync", "no")
	s.Expect("OK", "SET", "key", "value")
	s.stop()
	for id, log := range s.loop.logs {
		if last, _ := log.End(); log.Storage.Durable() != last {
			t.Errorf("the %s ends at %d, but is synced up to %d", logNames[id], last, log.Storage.Durable())
		}
	}
	s.afterPowerLoss().Expect("value", "GET", "key")
}

// Whenever the power fails while a dump is loaded, the next start has all its keys. Once a write is
// acknowledged, no start loads the dump again.
func TestPowerLossWhileLoadingADumpLosesNoKey(t *testing.T) {
	saved := startWithSlots(t, "--appendfsync", "always")
	for i := range 3 {
		saved.Expect("OK", "SET", fmt.Sprint(i), strings.Repeat("v", batchSize))
	}
	saved.Expect("OK", "SAVE")
	args := []string{"--dir", saved.config.Dir, "--appendfsync", "always"}

	disk := servertest.NewSimulatedDisk(1)
	var mutex sync.Mutex
	loading, crashed := true, map[string]*servertest.SimulatedDisk{} // by loadState
	disk.OnSync(func(string, bool) {
		mutex.Lock()
		defer mutex.Unlock()
		for seed := uint64(0); loading && seed < 12; seed++ {
			after := disk.AfterCrash(seed)
			crashed[loadState(after)] = after
		}
	})
	s := newSimulatedServer(t, disk, args...).start()
	mutex.Lock()
	loading = false
	mutex.Unlock()
	s.Call("CLUSTER", "ADDSLOTSRANGE", "0", "16383") // the node may have taken them for the dump
	s.Expect("OK", "SET", "later", "value")
	s = s.afterPowerLoss(args...)
	s.Expect("4", "DBSIZE")
	s.stop()
	for state, disk := range crashed {
		t.Log(state)
		s = newSimulatedServer(t, disk, args...).start()
		s.Expect("3", "DBSIZE")
		s.stop()
	}
	if len(crashed) < 3 {
		t.Errorf("the crashes have left only %d states", len(crashed))
	}
}

// loadState describes how far the load of a dump has come on a disk.
func loadState(disk *servertest.SimulatedDisk) string {
	_, missing := disk.Open(wal.DumpMarker)
	last, err := storage.ReadLog(disk, wal.DataLogOptions())
	if missing == nil {
		return fmt.Sprintf("a marker, records: %v", last > 0)
	}
	return fmt.Sprintf("no marker, %d records, error %v", last, err)
}

func TestSaveSyncsTheDirectoryAfterTheRename(t *testing.T) {
	s := startWithSlots(t, "--appendfsync", "always")
	var synced atomic.Bool
	s.disk.OnSync(func(name string, done bool) {
		if _, err := os.Stat(filepath.Join(s.config.Dir, "dump.rdb")); err == nil && name == "" && !done {
			synced.Store(true)
		}
	})
	s.Expect("OK", "SAVE")
	if !synced.Load() {
		t.Error("SAVE has replied before the name of the dump was durable")
	}
}
