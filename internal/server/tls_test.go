package server

import (
	"crypto/tls"
	"fmt"
	"io"
	"os"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/internal/server/servertest"
)

func TestRaceTLS(t *testing.T) {
	servertest.ForEachDriver(t, func(t *testing.T, loop string) {
		a, ports := servertest.NewAuthority(t), servertest.FreePorts(t, 2)
		port := ports[0]
		s, address := serveInProcess(t, nil, append(a.Flags(port), "--port", fmt.Sprint(ports[1]), "--loop", loop)...)
		plain, c := servertest.Dial(t, address), a.Dial(port, true)
		c.Expect("OK", "CLUSTER", "ADDSLOTSRANGE", "0", "16383")
		value := strings.Repeat("0123456789abcdef", 1<<18)
		for _, size := range []int{0, 1, 2 << 10, 16 << 10, 64<<10 + 1, len(value)} {
			c.Expect("OK", "SET", "key", value[:size])
			c.Expect(value[:size], "GET", "key")
		}
		const commands = 20_000
		go func() {
			// an error shows up as missing replies
			_, _ = io.WriteString(c.Conn, strings.Repeat(servertest.Encode("INCR", "counter"), commands))
		}()
		for i := range commands {
			if got := c.Text(); got != fmt.Sprint(i+1) {
				t.Fatalf("INCR number %d got %q", i+1, got)
			}
		}
		if list := plain.Call("CLIENT", "LIST"); !strings.Contains(list, "addr="+c.Conn.LocalAddr().String()) ||
			!strings.Contains(list, fmt.Sprintf("laddr=127.0.0.1:%d", port)) {
			t.Errorf("CLIENT LIST: %s", list)
		}
		if !a.Refused(port) {
			t.Error("a client without a certificate is served")
		}
		plain.Expect("OK", "CONFIG", "SET", "tls-auth-clients", "optional")
		b := a.Dial(port, false)
		b.Expect("PONG", "PING")
		b.Send(servertest.Encode("QUIT") + strings.Repeat(servertest.Encode("PING"), 10_000))
		if got := b.Text(); got != "OK" {
			t.Errorf("QUIT got %q", got)
		}
		b.ExpectEOF()
		half := a.Dial(port, true)
		half.Command("ECHO", "the last words")
		if err := half.Conn.CloseWrite(); err != nil {
			t.Fatal(err)
		}
		if got := half.Text(); got != "the last words" {
			t.Errorf("a client that will send no more got %q", got)
		}
		half.ExpectEOF()
		c.Close()
		servertest.Await(t, "the sockets are closed", func() bool { return connected(s) == 1 })
	})
}

// With spare threads, other goroutines read for the loop, and encrypt the node's own memory. One
// message to all these subscribers is enough output for that.
func TestRaceTLSWithSpareThreads(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(4))
	a, ports := servertest.NewAuthority(t), servertest.FreePorts(t, 2)
	_, address := serveInProcess(t, nil, append(a.Flags(ports[0]), "--port", fmt.Sprint(ports[1]))...)
	plain := servertest.Dial(t, address)
	plain.Expect("OK", "CLUSTER", "ADDSLOTSRANGE", "0", "16383")
	clients := make([]*servertest.Client, 32)
	for i := range clients {
		clients[i] = a.Dial(ports[0], true)
	}
	for _, size := range []int{10, 4 << 10, 40 << 10} {
		valueOf := func(i int) string { return strings.Repeat(fmt.Sprintf("%02d", i), size/2) }
		for i, c := range clients {
			key := fmt.Sprint(i)
			c.Send(servertest.Encode("SET", key, valueOf(i)) + servertest.Encode("GET", key) + servertest.Encode("DEL", key))
		}
		for i, c := range clients {
			if set, got, deleted := c.Text(), c.Text(), c.Text(); set != "OK" || got != valueOf(i) || deleted != "1" {
				t.Fatalf("client %d got %q, %.20q and %q", i, set, got, deleted)
			}
		}
	}
	for _, c := range clients {
		c.Expect("subscribe news 1", "SUBSCRIBE", "news")
	}
	for _, size := range []int{10, 40 << 10} {
		message := strings.Repeat("m", size)
		plain.Expect(fmt.Sprint(len(clients)), "PUBLISH", "news", message)
		for i, c := range clients {
			if got := c.Text(); got != "message news "+message {
				t.Fatalf("subscriber %d got %.30q", i, got)
			}
		}
	}
}

// Client limits apply to TLS clients too.
func TestTLSBounds(t *testing.T) {
	servertest.ForEachDriver(t, func(t *testing.T, loop string) {
		a, ports := servertest.NewAuthority(t), servertest.FreePorts(t, 2)
		port := ports[0]
		s, address := serveInProcess(t, nil, append(a.Flags(port), "--port", fmt.Sprint(ports[1]), "--loop", loop, "--maxclients", "2")...)
		plain, slow := servertest.Dial(t, address), a.Dial(port, true)
		plain.Expect("PONG", "PING")
		slow.Expect("subscribe news 1", "SUBSCRIBE", "news")
		if got := a.Dial(port, true).Text(); got != "ERR max number of clients reached" {
			t.Errorf("the client beyond maxclients got %q", got)
		}
		plain.Expect("OK", "CONFIG", "SET", "client-output-buffer-limit", "pubsub 20mb 0 0")
		for range 4 {
			plain.Call("PUBLISH", "news", strings.Repeat("m", 10<<20))
		}
		servertest.Await(t, "the client that does not read is closed", func() bool { return connected(s) == 1 })
	})
}

// Connections that are silent, stall in their handshake or do not speak TLS keep no client out, and
// none of them is closed to make room.
func TestRaceStalledHandshakesKeepNobodyOut(t *testing.T) {
	const stalled = 600
	a, ports := servertest.NewAuthority(t), servertest.FreePorts(t, 2)
	s, _ := serveInProcess(t, nil, append(a.Flags(ports[0]), "--port", fmt.Sprint(ports[1]))...)
	address := fmt.Sprintf("127.0.0.1:%d", ports[0])
	late := servertest.Dial(t, address)
	servertest.Dial(t, address).Command("PING")
	for range stalled {
		servertest.Dial(t, address).Send("\x16\x03\x01")
	}
	a.Dial(ports[0], true).Expect("PONG", "PING")
	if open := connected(s); open < stalled {
		t.Errorf("the client was served when only %d connections were left", open)
	}
	if err := tls.Client(late.Conn, &tls.Config{InsecureSkipVerify: true}).Handshake(); err != nil {
		t.Errorf("a client that begins late is refused: %v", err)
	}
}

func TestHandshakesCountTowardMaxclients(t *testing.T) {
	servertest.ForEachDriver(t, func(t *testing.T, loop string) {
		a, ports := servertest.NewAuthority(t), servertest.FreePorts(t, 2)
		s, address := serveInProcess(t, nil, append(a.Flags(ports[0]), "--port", fmt.Sprint(ports[1]), "--loop", loop)...)
		plain := servertest.Dial(t, address)
		plain.Expect("OK", "CONFIG", "SET", "maxclients", "3")
		silent := make([]*servertest.Client, 50)
		for i := range silent {
			silent[i] = servertest.Dial(t, fmt.Sprintf("127.0.0.1:%d", ports[0]))
		}
		silent[len(silent)-1].ExpectEOF()
		if got := servertest.Dial(t, address).Text(); got != "ERR max number of clients reached" {
			t.Errorf("the client beyond maxclients got %q", got)
		}
		// Two handshakes fit, and 16 more may run so that their clients can read the error.
		if stats := plain.Call("INFO", "stats"); !strings.Contains(stats, "rejected_connections:33\r") {
			t.Errorf("want 32 TLS clients and a plain one rejected:\n%s", stats)
		}
		for _, c := range silent {
			c.Close()
		}
		servertest.Await(t, "the handshakes have ended", func() bool { return connected(s) == 1 })
		a.Dial(ports[0], true).Expect("PONG", "PING")
	})
}

func TestTLSVersions(t *testing.T) {
	for list, want := range map[string][2]uint16{
		"": {tls.VersionTLS12, tls.VersionTLS13}, "TLSv1.2 TLSv1.3": {tls.VersionTLS12, tls.VersionTLS13},
		"tlsv1.3": {tls.VersionTLS13, tls.VersionTLS13}, "TLSv1 TLSv1.1 TLSv1.2": {tls.VersionTLS10, tls.VersionTLS12},
	} {
		least, most, err := tlsVersions(list)
		if err != nil || least != want[0] || most != want[1] {
			t.Errorf("%q: %x to %x, %v", list, least, most, err)
		}
	}
	for _, list := range []string{" ", "TLSv1 TLSv1.3", "SSLv3 TLSv1.3"} {
		if _, _, err := tlsVersions(list); err == nil {
			t.Errorf("%q is accepted", list)
		}
	}
}

// Naming a file again reloads it. If it is unusable, that fails, but other settings can change.
func TestReloadOfAnUnusableFileIsRefused(t *testing.T) {
	a, ports := servertest.NewAuthority(t), servertest.FreePorts(t, 2)
	secret := servertest.WriteConfig(t, strings.Repeat("5e", 32))
	_, address := serveInProcess(t, nil, append(a.Flags(ports[0]), "--port", fmt.Sprint(ports[1]), "--cluster-secret-file", secret)...)
	c := servertest.Dial(t, address)
	for _, file := range [][2]string{{"tls-cert-file", a.Path("server.crt")}, {"cluster-secret-file", secret}} {
		name, path := file[0], file[1]
		c.Expect("OK", "CONFIG", "SET", name, path)
		if err := os.WriteFile(path, []byte("?"), 0o600); err != nil {
			t.Fatal(err)
		}
		got := c.Call("CONFIG", "SET", "timeout", "1000", strings.ToUpper(name), path)
		if !strings.HasPrefix(got, "ERR CONFIG SET failed") {
			t.Errorf("%s: %s", name, got)
		}
		c.Expect("timeout 0", "CONFIG", "GET", "timeout")
		c.Expect("OK", "CONFIG", "SET", "timeout", "0")
		a.Dial(ports[0], true).Expect("PONG", "PING")
	}
}

func TestCertificateExpiryIsReported(t *testing.T) {
	a, ports := servertest.NewAuthority(t), servertest.FreePorts(t, 2)
	a.IssueUntil("server", time.Now().Add(-time.Minute))
	_, address := serveInProcess(t, nil, append(a.Flags(ports[0]), "--port", fmt.Sprint(ports[1]), "--tls-cluster", "yes")...)
	c := servertest.Dial(t, address)
	expectStatus := func(want string) {
		t.Helper()
		if info := c.Call("INFO", "server"); !strings.Contains(info, "tls_certificate_status:"+want) {
			t.Errorf("want %s in %s", want, info)
		}
	}
	reload := []string{"CONFIG", "SET", "tls-cert-file", a.Path("server.crt")}
	expectStatus("expired")

	a.IssueUntil("server", time.Now().Add(30*time.Minute))
	c.Expect("OK", reload...)
	expectStatus("expiring")

	a.Issue("server")
	c.Expect("OK", reload...)
	expectStatus("valid")

	a.IssueUntil("server", time.Now().Add(-time.Minute))
	if got := c.Call(reload...); !strings.HasPrefix(got, "ERR CONFIG SET failed") {
		t.Errorf("reloading an expired certificate: %s", got)
	}
	expectStatus("valid")
	a.Dial(ports[0], true).Expect("PONG", "PING")
}

// The authority lasts for another hour, and the node's own certificate for a year.
func TestCertificateExpiresWithItsAuthority(t *testing.T) {
	a := servertest.NewAuthority(t)
	a.IssueUntil("server", time.Now().AddDate(1, 0, 0))
	files := settings.TLSSettings{CertFile: a.Path("server.crt"), KeyFile: a.Path("server.key"), CACertFile: a.Path("ca.crt")}
	config, err := tlsConfig(&files)
	if err != nil {
		t.Fatal(err)
	}
	if first := firstToExpire(ownCertificates(nil, config)[0].chain()); first.Subject.CommonName != "ca" {
		t.Errorf("%v expires first", first.Subject)
	}
}
