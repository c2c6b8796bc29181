package server

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/ember-cluster/ember/internal/server/servertest"
)

func TestClientsCannotNameOtherFiles(t *testing.T) {
	_, address := serveInProcess(t, nil)
	c := servertest.Dial(t, address)
	other := filepath.Join(t.TempDir(), "other")
	for name, value := range map[string]string{"logfile": other, "cluster-secret-file": other, "dbfilename": "users.acl"} {
		c.Expect("ERR CONFIG SET failed (possibly related to argument '"+name+"') - can't set protected config",
			"CONFIG", "SET", "maxclients", "50", name, value)
	}
	if got := c.Call("CONFIG", "SET", "enable-protected-configs", "yes"); !strings.Contains(got, "immutable") {
		t.Errorf("a client lifts the protection: %s", got)
	}
	c.Expect("OK", "CONFIG", "SET", "dbfilename", "other.rdb")
}

func TestSaveDoesNotReplaceTheACLFile(t *testing.T) {
	dir, users := t.TempDir(), "user default on nopass ~* &* +@all\n"
	path := filepath.Join(dir, "users.acl")
	if err := os.WriteFile(path, []byte(users), 0o600); err != nil {
		t.Fatal(err)
	}
	_, address := serveInProcess(t, nil, "--dir", dir, "--aclfile", "users.acl", "--enable-protected-configs", "yes")
	c := servertest.Dial(t, address)
	c.Expect("OK", "CONFIG", "SET", "dbfilename", "users.acl")
	reply := c.Call("SAVE")
	if got, err := os.ReadFile(path); string(got) != users || !strings.Contains(reply, "choose another dbfilename") {
		t.Errorf("SAVE replies %q and leaves %q, %v", reply, got, err)
	}
}

func TestRewriteKeepsExplicitDefaults(t *testing.T) {
	path := servertest.WriteConfig(t, "bind 127.0.0.1", "port 0", "dir "+t.TempDir())
	s, err := Open(parse(t, path), Options{Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan error)
	go func() { ended <- s.Run(t.Context()) }()
	defer func() { s.loop.stop(); <-ended }()
	client := servertest.Dial(t, fmt.Sprintf("127.0.0.1:%d", s.clientPort))
	client.Expect("OK", "CONFIG", "REWRITE")
	if parse(t, path).Settings.ReplacementDelayGiven {
		t.Error("CONFIG REWRITE has set cluster-replacement-delay")
	}
	for _, delay := range []string{"60000", "auto"} {
		client.Expect("OK", "CONFIG", "SET", "cluster-replacement-delay", delay)
		client.Expect("OK", "CONFIG", "REWRITE")
		if given := parse(t, path).Settings.ReplacementDelayGiven; given == (delay == "auto") {
			t.Errorf("after cluster-replacement-delay %s and a restart, it counts as set: %t", delay, given)
		}
	}
}

func TestTLSFilesMustBeRegular(t *testing.T) {
	if _, err := readPEM(os.DevNull); err == nil {
		t.Error("a device was read")
	}
}

func TestUnauthenticatedClientCannotFillTheMemory(t *testing.T) {
	servertest.ForEachDriver(t, func(t *testing.T, loop string) {
		_, address := serveInProcess(t, nil, "--loop", loop, "--requirepass", "secret")
		flood, pings := servertest.Dial(t, address), []byte(strings.Repeat("PING\r\n", 10_000))
		var err error
		for sent := 0; err == nil && sent < 64<<20; sent += len(pings) {
			_, err = flood.Conn.Write(pings)
		}
		if !errors.Is(err, syscall.ECONNRESET) && !errors.Is(err, syscall.EPIPE) {
			t.Errorf("a client that reads none of its errors stays connected: %v", err)
		}

		// A pool resets a connection that may still have replies to read.
		c, large := servertest.Dial(t, address), strings.Repeat("x", 16<<20)
		c.Expect("OK", "AUTH", "secret")
		c.Send(servertest.Encode("ECHO", large) + servertest.Encode("RESET"))
		if c.Text() != large || c.Text() != "RESET" {
			t.Error("a client that was authenticated lost its replies")
		}
	})
}

func TestHostsWhoseClientsAreRefusedAreExcluded(t *testing.T) {
	const tls, secret = "--tls-port 7001 --tls-cert-file c --tls-key-file k --tls-ca-cert-file a", " --cluster-secret-file s"
	for _, test := range []struct {
		args string
		// rebind is the value of CONFIG SET bind. local and remote are parts of the reasons.
		rebind, local, remote string
	}{
		{args: "", remote: "protected mode"},
		{args: "--bind 0.0.0.0", remote: "protected mode"},
		{args: "--requirepass pw"},
		{args: "--protected-mode no"},
		{args: "--protected-mode no", rebind: "127.0.0.1", remote: "CONFIG SET bind"},
		{args: secret},
		{args: secret + " --cluster-secret-mode accept", remote: "protected mode"},
		{args: tls + " --requirepass pw"},
		{args: tls + " --port 0 --requirepass pw", local: "certificate", remote: "certificate"},
		{args: tls + " --port 0 --requirepass pw --tls-auth-clients optional"},
		{args: tls + " --port 0 --tls-cluster yes"},
	} {
		c := parse(t, strings.Fields(test.args)...)
		s := &Server{config: c, settings: c.Settings, clientPort: uint16(c.Port), passwordless: c.Settings.RequirePass == ""}
		s.settings.Bind = cmp.Or(test.rebind, s.settings.Bind)
		for host, want := range map[string]string{"::ffff:127.0.0.1": test.local, "10.0.0.1": test.remote} {
			if got := s.excludesHost(netip.MustParseAddr(host)); !strings.Contains(got, want) || (got == "") != (want == "") {
				t.Errorf("%q: %s is excluded for %q, want %q", test.args, host, got, want)
			}
		}
	}
}

func TestIPv6WildcardOpensNoIPv4Address(t *testing.T) {
	s, _ := serveInProcess(t, nil, "--bind", "127.0.0.1", "-::*")
	for host, want := range map[string]bool{"127.0.0.1": true, "127.0.0.2": false} {
		conn, err := net.DialTimeout("tcp", net.JoinHostPort(host, fmt.Sprint(s.busPort)), time.Second)
		if err == nil {
			conn.Close()
		}
		if (err == nil) != want {
			t.Errorf("connecting to the cluster port at %s: %v", host, err)
		}
	}
}
