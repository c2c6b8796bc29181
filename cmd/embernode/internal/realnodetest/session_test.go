package realnodetest

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/testing/nodetest"
)

func TestRaceSession(t *testing.T) {
	t.Parallel()
	servertest.ForEachDriver(t, func(t *testing.T, loop string) {
		c := servertest.Dial(t, nodetest.StartWithAllSlots(t, "--loop", loop).Address())
		c.Send("ping\r\n")
		if got := c.Text(); got != "PONG" {
			t.Errorf("an inline PING got %q", got)
		}
		c.Expect("OK", "SET", "key", "value")
		c.Expect("value", "GET", "key")
		c.Expect("(nil)", "GET", "other")
		c.Expect("appendonly yes maxmemory 0 save ", "CONFIG", "GET", "save", "appendonly", "maxmemory")
		if got := c.Call("NOSUCH"); !strings.HasPrefix(got, "ERR unknown command 'NOSUCH'") {
			t.Errorf("an unknown command got %q", got)
		}
		if got := c.Call("HELLO", "3"); !strings.Contains(got, "proto 3") || !strings.Contains(got, "mode cluster") {
			t.Errorf("HELLO 3 got %q", got)
		}
		for _, want := range []string{"ember_version:" + core.Version, "cluster_enabled:1", "used_memory:", "config_file:"} {
			if info := c.Call("INFO"); !strings.Contains(info, want) {
				t.Errorf("INFO lacks %q", want)
			}
		}
		c.Expect("OK", "QUIT")
		c.ExpectEOF()
	})
}

// The pipeline is large enough to be read, executed and answered in many parts.
func TestPipelineKeepsOrder(t *testing.T) {
	t.Parallel()
	servertest.ForEachDriver(t, func(t *testing.T, loop string) {
		c := servertest.Dial(t, nodetest.StartWithAllSlots(t, "--loop", loop).Address())
		const commands = 30_000
		var all strings.Builder
		for i := range commands {
			all.WriteString(servertest.Encode("SET", fmt.Sprint("key:", i), fmt.Sprint("value:", i)))
			all.WriteString(servertest.Encode("GET", fmt.Sprint("key:", i)))
		}
		go func() {
			_, _ = io.WriteString(c.Conn, all.String()) // a failure shows as missing replies
		}()
		for i := range commands {
			if set, get := c.Text(), c.Text(); set != "OK" || get != fmt.Sprint("value:", i) {
				t.Fatalf("SET and GET number %d got %q and %q", i, set, get)
			}
		}
	})
}

func TestRestartKeepsIdentity(t *testing.T) {
	t.Parallel()
	servertest.ForEachDriver(t, func(t *testing.T, loop string) {
		dir := t.TempDir()
		p := nodetest.Start(t, dir, "--loop", loop)
		c := servertest.Dial(t, p.Address())
		c.Expect("OK", "CLUSTER", "ADDSLOTSRANGE", "100", "200")
		id, shard := c.Call("CLUSTER", "MYID"), c.Call("CLUSTER", "MYSHARDID")
		for boot := 2; boot < 5; boot++ {
			if boot%2 == 0 {
				p.Kill() // acknowledged changes survive a crash too
			} else if code := p.Stop(syscall.SIGTERM); code != 0 {
				t.Errorf("exit status %d", code)
			}
			p = nodetest.Start(t, dir, "--loop", loop)
			c = servertest.Dial(t, p.Address())
			c.Expect(id, "CLUSTER", "MYID")
			c.Expect(shard, "CLUSTER", "MYSHARDID")
			if nodes := c.Call("CLUSTER", "NODES"); !strings.HasSuffix(strings.TrimSpace(nodes), "connected 100-200") ||
				!strings.Contains(nodes, fmt.Sprintf("127.0.0.1:%d@%d", p.Port, p.BusPort)) {
				t.Errorf("after start %d: %s", boot, nodes)
			}
			if !strings.Contains(p.Log.String(), fmt.Sprintf("boot=%d", boot)) {
				t.Errorf("start %d is logged as\n%s", boot, p.Log)
			}
		}
	})
}

// SHUTDOWN stops the process as SIGTERM does.
func TestShutdownCommand(t *testing.T) {
	t.Parallel()
	p := nodetest.StartWithAllSlots(t)
	c := servertest.Dial(t, p.Address())
	c.Command("SHUTDOWN", "NOSAVE")
	c.ExpectEOF()
	p.Wait()
	if code := p.Command.ProcessState.ExitCode(); code != 0 {
		t.Errorf("exit status %d", code)
	}
}

func TestUnixSocket(t *testing.T) {
	t.Parallel()
	servertest.ForEachDriver(t, func(t *testing.T, loop string) {
		path := filepath.Join(t.TempDir(), "ember.sock")
		for range 2 { // the second start finds a stale socket file
			p := nodetest.Start(t, t.TempDir(), "--loop", loop, "--unixsocket", path, "--unixsocketperm", "700")
			if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o700 {
				t.Errorf("%v, %v", info, err)
			}
			c := servertest.DialNetwork(t, "unix", path)
			c.Expect("PONG", "PING")
			if got := c.Call("CLIENT", "LIST"); !strings.Contains(got, fmt.Sprintf(" addr=%s:0 laddr=%[1]s:0 ", path)) || !strings.Contains(got, " flags=U ") {
				t.Errorf("CLIENT LIST: %s", got)
			}
			value := strings.Repeat("v", 5<<20)
			c.Expect("OK", "CLUSTER", "ADDSLOTSRANGE", "0", "16383")
			c.Expect("OK", "SET", "key", value)
			c.Expect(value, "GET", "key")
			p.Kill()
		}
		p := nodetest.Start(t, t.TempDir(), "--loop", loop, "--unixsocket", path)
		p.Stop(syscall.SIGTERM)
		if _, err := os.Stat(path); !os.IsNotExist(err) {
			t.Errorf("the socket's file is left over (%v)", err)
		}
	})
}
