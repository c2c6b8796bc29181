package server

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/netip"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/internal/server/clientio"
	"github.com/ember-cluster/ember/internal/server/nodedir"
	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/server/wal"
	"github.com/ember-cluster/ember/internal/testing/longtest"
)

func TestMain(m *testing.M) {
	servertest.KeepFilesInMemory()
	m.Run()
}

// openTestServer opens an in-process server. change may set driver options that have no flag.
func openTestServer(t *testing.T, change func(*clientio.Options), args ...string) *Server {
	t.Helper()
	c := parse(t, append([]string{"--port", "0", "--bind", "127.0.0.1", "--dir", t.TempDir()}, args...)...)
	s, err := Open(c, Options{Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	if change != nil {
		options := s.driverOptions()
		change(&options)
		s.loop.clients.Configure(options)
	}
	return s
}

// openOnFaultyDisk opens a server whose disk can be made to fail.
func openOnFaultyDisk(t *testing.T, args ...string) (*Server, *servertest.FaultyDisk) {
	t.Helper()
	c := parse(t, append([]string{"--port", "0", "--bind", "127.0.0.1", "--dir", t.TempDir()}, args...)...)
	d := servertest.OpenFaultyDisk(t, c.Dir)
	s := newServer(c, Options{Log: slog.New(slog.DiscardHandler)})
	if err := s.openOn(d); err != nil {
		t.Fatal(err)
	}
	return s, d
}

// serveInProcess serves until the test ends, and checks that the server stops without error.
func serveInProcess(t *testing.T, change func(*clientio.Options), args ...string) (s *Server, address string) {
	t.Helper()
	s = openTestServer(t, change, args...)
	ended := make(chan error)
	go func() { ended <- s.Run(context.Background()) }()
	t.Cleanup(func() {
		s.loop.stop()
		if err := <-ended; err != nil {
			t.Errorf("the server ended with %v", err)
		}
	})
	return s, netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 0, 0, 1}), s.clientPort).String()
}

func TestRaceMaxClients(t *testing.T) {
	servertest.ForEachDriver(t, func(t *testing.T, loop string) {
		_, address := serveInProcess(t, nil, "--loop", loop, "--maxclients", "2")
		first, second := servertest.Dial(t, address), servertest.Dial(t, address)
		first.Expect("PONG", "PING")
		second.Expect("PONG", "PING")
		third := servertest.Dial(t, address)
		if got := third.Text(); got != "ERR max number of clients reached" {
			t.Errorf("the client beyond maxclients got %q", got)
		}
		third.ExpectEOF()
		first.Close()
		servertest.Await(t, "there is room again", func() bool {
			c := servertest.Dial(t, address)
			defer c.Close()
			c.Command("PING")
			return c.Text() == "PONG"
		})
	})
}

func TestProtectedMode(t *testing.T) {
	servertest.ForEachDriver(t, func(t *testing.T, loop string) {
		_, address := serveInProcess(t, func(o *clientio.Options) { o.LocalOnly = true }, "--loop", loop)
		servertest.Dial(t, address).Expect("PONG", "PING")
	})
}

func TestIdleClientsAreClosed(t *testing.T) {
	const timeout = 50 * time.Millisecond
	servertest.ForEachDriver(t, func(t *testing.T, loop string) {
		_, address := serveInProcess(t, func(o *clientio.Options) { o.IdleTimeout = timeout }, "--loop", loop)
		began := time.Now()
		c := servertest.Dial(t, address)
		for range 10 {
			c.Command("PING")
			if _, err := c.Reply(); err != nil {
				break // a busy machine can make the client idle here already
			}
		}
		c.ExpectEOF()
		if open := time.Since(began); open < timeout/2 {
			t.Errorf("the client is closed after %v", open)
		}
	})
}

func TestBlockedClientIsNotIdle(t *testing.T) {
	servertest.ForEachDriver(t, func(t *testing.T, loop string) {
		_, address := serveInProcess(t, nil, "--loop", loop, "--cluster-init")
		c := servertest.Dial(t, address)
		servertest.Await(t, "the node serves", func() bool { return c.Call("EXISTS", "jobs") == "0" })
		c.Send("CONFIG SET timeout 1\r\nBLPOP jobs 2\r\n")
		if set, popped := c.Text(), c.Text(); set != "OK" || popped != "(nil)" {
			t.Errorf("the client got %q and %q", set, popped)
		}
	})
}

// Only the client that exceeds its output buffer limit is closed.
func TestRaceOutputBound(t *testing.T) {
	servertest.ForEachDriver(t, func(t *testing.T, loop string) {
		s, address := serveInProcess(t, nil, "--loop", loop, "--client-output-buffer-limit", "normal", "20mb", "0", "0")
		other := servertest.Dial(t, address)
		other.Expect("OK", "CLUSTER", "ADDSLOTSRANGE", "0", "16383")
		other.Expect("OK", "SET", "key", strings.Repeat("v", 40<<20))
		c := servertest.Dial(t, address)
		servertest.Await(t, "both are connected", func() bool { return connected(s) == 2 })
		c.Command("GET", "key")
		servertest.Await(t, "one is closed", func() bool { return connected(s) == 1 })
		read, err := io.Copy(io.Discard, c.Conn)
		if read > 20<<20 {
			t.Errorf("%d bytes were sent (%v)", read, err)
		}
		other.Expect(fmt.Sprint(40<<20), "STRLEN", "key")
	})
}

// connected returns the number of open client sockets.
func connected(s *Server) int {
	answer := make(chan int)
	s.loop.mail.post(func() { answer <- s.loop.clients.OpenSockets() })
	return <-answer
}

// The last reply arrives even if the server closes while the client is still sending.
func TestRaceClosingLosesNoReply(t *testing.T) {
	servertest.ForEachDriver(t, func(t *testing.T, loop string) {
		_, address := serveInProcess(t, nil, "--loop", loop)
		for range longtest.Pick(5, 20) {
			c := servertest.Dial(t, address)
			c.Send(servertest.Encode("QUIT") + strings.Repeat(servertest.Encode("PING"), 50_000))
			if got := c.Text(); got != "OK" {
				t.Fatalf("QUIT got %q", got)
			}
			c.ExpectEOF()
		}
	})
}

// Client IDs are reused correctly under load.
func TestConnectionsComeAndGo(t *testing.T) {
	servertest.ForEachDriver(t, func(t *testing.T, loop string) {
		s, address := serveInProcess(t, nil, "--loop", loop)
		done := make(chan struct{})
		for range 8 {
			go func() {
				defer func() { done <- struct{}{} }()
				for i := range longtest.Pick(20, 100) {
					c := servertest.Dial(t, address)
					c.Command("ECHO", address)
					if i%3 == 0 {
						c.Close() // without waiting for the reply
						continue
					}
					if got, err := c.Reply(); err != nil || string(got.Str) != address {
						t.Errorf("%q, %v", got.Str, err)
					}
					c.Close()
				}
			}()
		}
		for range 8 {
			<-done
		}
		servertest.Await(t, "all sockets are closed", func() bool { return connected(s) == 0 })
		servertest.Dial(t, address).Expect("PONG", "PING")
	})
}

// After the node log fails, the server keeps serving keys, and Run returns the error.
func TestLogFailure(t *testing.T) {
	servertest.ForEachDriver(t, func(t *testing.T, loop string) {
		s, disk := openOnFaultyDisk(t, "--loop", loop, "--cluster-require-full-coverage", "no")
		s.loop.logs[core.NodeLog].SetRetryDelay(time.Hour) // never reopen
		ended := make(chan error)
		go func() { ended <- s.Run(context.Background()) }()
		address := netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 0, 0, 1}), s.clientPort).String()
		c := servertest.Dial(t, address)
		c.Expect("OK", "CLUSTER", "ADDSLOTSRANGE", "0", "16000")
		c.Expect("OK", "SET", "key", "value")
		// The log fails only once a change waits for it. An earlier record, which the node writes
		// in the background, could otherwise meet the failure first.
		disk.Syncs.Lock()
		waiting := servertest.Dial(t, address)
		waiting.Command("CLUSTER", "ADDSLOTS", "16383")
		servertest.Await(t, "the change waits", func() bool {
			return strings.Contains(c.Call("CLIENT", "LIST"), " cmd=cluster|addslots ")
		})
		disk.Fail(wal.NodeLogName, syscall.EIO)
		disk.Syncs.Unlock()
		refusal := "MISCONF Errors writing to the AOF file: Input/output error"
		if got, want := waiting.Text(), refusal+". The change may still be made"; got != want {
			t.Errorf("the waiting change got %q, want %q", got, want)
		}
		c.Expect(refusal, "CLUSTER", "ADDSLOTS", "16383")
		c.Expect("1", "EXISTS", "key")
		c.Expect("OK", "SET", "key", "again")
		if info := c.Call("INFO", "persistence"); !strings.Contains(info, "aof_last_write_status:err") {
			t.Errorf("INFO: %s", info)
		}
		s.loop.stop()
		if err := <-ended; err == nil || !strings.HasPrefix(err.Error(), "node log: ") {
			t.Errorf("the server ended with %v", err)
		}
	})
}

// A failed node log is reopened, and later changes survive a restart.
func TestRaceLogIsOpenedAgain(t *testing.T) {
	s, disk := openOnFaultyDisk(t, "--cluster-require-full-coverage", "no")
	s.loop.logs[core.NodeLog].SetRetryDelay(10 * time.Millisecond)
	ended := make(chan error)
	go func() { ended <- s.Run(context.Background()) }()
	c := servertest.Dial(t, netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 0, 0, 1}), s.clientPort).String())
	c.Expect("PONG", "PING")
	for i := range 3 {
		slot := fmt.Sprint(i)
		disk.Fail(wal.NodeLogName, syscall.EIO)
		if got := c.Call("CLUSTER", "ADDSLOTS", slot); !strings.HasPrefix(got, "MISCONF ") {
			t.Errorf("a change that waits for the log got %q", got)
		}
		disk.Fail(wal.NodeLogName, nil)
		servertest.Await(t, "changes are made again", func() bool {
			c.Call("CLUSTER", "ADDSLOTS", slot) // it may have been made already
			return strings.Contains(c.Call("CLUSTER", "INFO"), fmt.Sprintf("cluster_slots_assigned:%d\r", i+1))
		})
		if info := c.Call("INFO", "persistence"); !strings.Contains(info, "aof_last_write_status:ok") {
			t.Errorf("INFO: %s", info)
		}
	}
	s.loop.stop()
	if err := <-ended; err != nil {
		t.Errorf("the server ended with %v", err)
	}
	if state := recoverNode(t, s.config.Dir).State(); state.SlotsOf(state.Shards()[0].ID).String() != "0-2" {
		t.Errorf("after a restart the state is\n%v", state)
	}
}

// If the node log fails before the boot record is durable, the server must not serve.
func TestLogFailsAtStart(t *testing.T) {
	servertest.ForEachDriver(t, func(t *testing.T, loop string) {
		s, disk := openOnFaultyDisk(t, "--loop", loop)
		disk.Fail(wal.NodeLogName, syscall.EIO)
		if err := s.Run(context.Background()); err == nil || !strings.HasPrefix(err.Error(), "node log: ") {
			t.Errorf("the server ended with %v", err)
		}
	})
}

// openOn is open for a disk that the test controls.
func (s *Server) openOn(files nodedir.Files) error {
	return s.openNode(nodedir.On(files, s.directoryOptions()))
}
