package server

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/internal/testing/longtest"
)

// fakeServer is the environment variable that makes the test binary act as a server.
const fakeServer = "BENCH_TEST_FAKE_SERVER"

func TestMain(m *testing.M) {
	if behaviour := os.Getenv(fakeServer); behaviour != "" {
		serve(behaviour, os.Args[1:])
		return
	}
	os.Exit(m.Run())
}

// serve accepts a server's flags and answers the commands that start and fill it.
func serve(behaviour string, arguments []string) {
	if behaviour == "broken" {
		fmt.Fprintln(os.Stderr, "no such option")
		os.Exit(1)
	}
	flags := flag.NewFlagSet("fake", flag.ExitOnError)
	port := flags.Int("port", 0, "")
	flags.String("bind", "", "")
	flags.String("dir", "", "")
	flags.String("pprof", "", "")
	flags.String("appendonly", "", "")
	_ = flags.Parse(arguments)
	listener, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", *port))
	if err != nil {
		panic(err)
	}
	for {
		connection, err := listener.Accept()
		if err != nil {
			panic(err)
		}
		go answer(connection)
	}
}

// answer rejects every command that the test's filling would not send.
func answer(connection net.Conn) {
	var parser resp.Parser
	reply := resp.Writer{Protocol: 2}
	var buffer []byte
	chunk := make([]byte, 4096)
	for {
		n, err := connection.Read(chunk)
		if err != nil {
			return
		}
		buffer = append(buffer, chunk[:n]...)
		for {
			arguments, size, err := parser.Next(buffer)
			if err != nil || size == 0 {
				break
			}
			switch text := string(bytes.Join(arguments, []byte(" "))); {
			case text == "CLUSTER INFO":
				reply.BulkString("cluster_enabled:1\r\ncluster_state:ok\r\n")
			case text == "INFO server":
				reply.BulkString("# Server\r\nredis_version:7.0.0\r\nember_version:0.1.2\r\n")
			case text == "CLUSTER ADDSLOTSRANGE 0 16383", strings.HasPrefix(text, "SET key:") && strings.HasSuffix(text, " xxxxx"):
				reply.Simple("OK")
			default:
				reply.Error("ERR unexpected: " + text)
			}
			buffer = buffer[size:]
		}
		if _, err := connection.Write(reply.Buf); err != nil {
			return
		}
		reply.Buf = reply.Buf[:0]
	}
}

func fakeFleet(t *testing.T, behaviour string) *Fleet {
	longtest.StartsPrograms(t)
	t.Setenv(fakeServer, behaviour)
	binary, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	return NewFleet(t.TempDir(), binary, nil, &bytes.Buffer{})
}

// TestServers starts, fills and stops two servers.
func TestServers(t *testing.T) {
	fleet := fakeFleet(t, "works")
	defer fleet.Stop()
	servers, err := fleet.StartAll(t.Context(), []string{Ember, Ember}, Strings(2345, 5, 0))
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range servers {
		if s.Version != "0.1.2" {
			t.Errorf("the server has version %q", s.Version)
		}
		if held, err := s.ResidentBytes(); err != nil || held <= 0 {
			t.Errorf("the server holds %d bytes, %v", held, err)
		}
		if used, err := s.ProcessorTime(); err != nil || used < 0 {
			t.Errorf("the server has used %v, %v", used, err)
		}
	}
	fleet.Stop()
	for _, s := range servers {
		if _, err := s.ProcessorTime(); err == nil {
			t.Error("a server runs on after it was stopped")
		}
	}
}

// TestRefusedFilling checks that Fill reports a key that was not stored.
func TestRefusedFilling(t *testing.T) {
	fleet := fakeFleet(t, "works")
	defer fleet.Stop()
	_, err := fleet.StartAll(t.Context(), []string{Ember}, Strings(3, 1, 0))
	if err == nil || !strings.Contains(err.Error(), "ERR unexpected: SET key:000000000000 x") {
		t.Errorf("error %v", err)
	}
}

// TestBrokenServer checks that a server that exits immediately is reported at once, with its
// output.
func TestBrokenServer(t *testing.T) {
	fleet := fakeFleet(t, "broken")
	defer fleet.Stop()
	_, err := fleet.Start(t.Context(), Ember)
	if err == nil || !strings.Contains(err.Error(), "no such option") || !strings.Contains(err.Error(), "ended before") {
		t.Errorf("error %v", err)
	}
	if _, err := fleet.Start(t.Context(), "memcached"); err == nil {
		t.Error("an unknown server was started")
	}
}

// TestInstalled checks that Valkey is not mistaken for Redis.
func TestInstalled(t *testing.T) {
	valkey, redis := t.TempDir(), t.TempDir()
	if err := errors.Join(os.WriteFile(valkey+"/valkey-server", nil, 0o755), os.Symlink("valkey-server", valkey+"/redis-server"),
		os.WriteFile(redis+"/redis-server", nil, 0o755)); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", valkey)
	if got := strings.Join(Installed(), " "); got != "valkey ember" {
		t.Errorf("installed: %s", got)
	}
	t.Setenv("PATH", valkey+":"+redis)
	if got, err := findBinary("redis"); got != redis+"/redis-server" {
		t.Errorf("Redis is %q, %v", got, err)
	}
}

// TestFillings checks each filling's last command and its number of commands.
func TestFillings(t *testing.T) {
	for _, test := range []struct {
		filling  Filling
		commands int
		want     string
	}{
		{Strings(100, 3, 0), 100, "SET key:000000000099 xxx"},
		{Strings(100, 3, 5*time.Second), 100, "SET key:000000000099 xxx EX 5"},
	} {
		f := test.filling
		if got := strings.Join(f.add(nil, f.commands()-1), " "); f.commands() != test.commands || got != test.want {
			t.Errorf("%s: %d commands, the last is %q", f.Name, f.commands(), got)
		}
	}
}

func TestParseStat(t *testing.T) {
	const stat = "546 (redis) S (x) S 32462 32462 3673 0 -1 4194560 1135 0 12 0 250 31 7 8 20 0 5 0 213038 64905216 3214\n"
	if got, err := parseStat(stat); err != nil || got != 2960*time.Millisecond {
		t.Errorf("got %v, %v", got, err)
	}
	for _, bad := range []string{"", "546 (redis) S 1 2", strings.Replace(stat, " 250 ", " x ", 1)} {
		if got, err := parseStat(bad); err == nil {
			t.Errorf("%q gives %v", bad, got)
		}
	}
}

func TestParseStatus(t *testing.T) {
	if got, err := parseStatus("Name:\tredis\nVmPeak:\t 9 kB\nVmRSS:\t   12916 kB\n"); err != nil || got != 12916<<10 {
		t.Errorf("got %v, %v", got, err)
	}
	for _, bad := range []string{"", "VmRSS:\t12 MB\n", "VmRSS:\tx kB\n"} {
		if got, err := parseStatus(bad); err == nil {
			t.Errorf("%q gives %v", bad, got)
		}
	}
}
