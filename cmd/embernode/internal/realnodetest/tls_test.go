package realnodetest

import (
	"fmt"
	"strings"
	"syscall"
	"testing"

	"github.com/ember-cluster/ember/internal/server/config"
	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/testing/nodetest"
)

// A node with only a TLS port serves clients and reloads its certificate at run time.
func TestTLSOnly(t *testing.T) {
	t.Parallel()
	a, port := servertest.NewAuthority(t), servertest.FreePorts(t, 1)[0]
	p := nodetest.Start(t, t.TempDir(), a.Flags(port)...)
	if p.Port != 0 || p.BusPort != port+config.BusPortOffset {
		t.Errorf("it listens on %d and %d", p.Port, p.BusPort)
	}
	c := a.Dial(port, true)
	c.Expect("OK", "CLUSTER", "ADDSLOTSRANGE", "0", "16383")
	if nodes := c.Call("CLUSTER", "NODES"); !strings.Contains(nodes, fmt.Sprintf("127.0.0.1:%d@%d", port, port+config.BusPortOffset)) {
		t.Errorf("CLUSTER NODES: %s", nodes)
	}
	before := a.Serial(c)
	a.Issue("server")
	c.Expect("OK", "CONFIG", "SET", "tls-cert-file", a.Path("server.crt"))
	if a.Serial(a.Dial(port, true)).Cmp(before) == 0 {
		t.Error("the certificate is not renewed")
	}
	c.Expect("ERR CONFIG SET failed (possibly related to argument 'tls-cert-file') - Unable to update TLS configuration. Check server logs.",
		"CONFIG", "SET", "tls-cert-file", a.Path("nosuch.crt"))
	a.Dial(port, true).Expect("PONG", "PING")
	value := strings.Repeat("v", 8<<20)
	c.Expect("OK", "SET", "key", value)
	c.Command("GET", "key")
	if code := p.Stop(syscall.SIGTERM); code != 0 {
		t.Errorf("exit status %d", code)
	}
}

func TestTLSRefusals(t *testing.T) {
	t.Parallel()
	a := servertest.NewAuthority(t)
	crt, key := a.Path("server.crt"), a.Path("server.key")
	for _, test := range []struct {
		args string
		want string
	}{
		{"", "tls-cert-file and tls-key-file must both be set"},
		{"--tls-cert-file " + crt + " --tls-key-file /nosuch", "tls-cert-file, tls-key-file: open /nosuch"},
		{"--tls-cert-file " + crt + " --tls-key-file " + a.Path("client.key"), "private key does not match"},
		{"--tls-cert-file " + crt + " --tls-key-file " + key, "tls-ca-cert-file or tls-ca-cert-dir must contain a certificate"},
		{"--tls-cert-file " + crt + " --tls-key-file " + key + " --tls-ca-cert-file /nosuch", "tls-ca-cert-file: open /nosuch"},
		{"--tls-cert-file " + crt + " --tls-key-file " + key + " --tls-ca-cert-dir /nosuch", "tls-ca-cert-dir: open /nosuch"},
		{"--tls-cert-file " + crt + " --tls-key-file " + key + " --tls-protocols TLSv2", "tls-protocols: argument must be consecutive versions"},
		{"--tls-cluster yes", "TLS between nodes needs tls-ca-cert-file or tls-ca-cert-dir"},
		{"--tls-cluster-mode prefer", "tls-cluster-mode prefer needs tls-cluster yes"},
		{"--tls-auth-clients maybe", "must be one of the following: no, yes, optional"},
	} {
		args := append([]string{"--tls-port", fmt.Sprint(servertest.FreePorts(t, 1)[0])}, strings.Fields(test.args)...)
		expectError(t, nodetest.StartFails(t, t.TempDir(), args...), test.want)
	}
}

func TestRefusedCertificateIsLogged(t *testing.T) {
	t.Parallel()
	a, ports := servertest.NewAuthority(t), servertest.FreePorts(t, 2)
	p := nodetest.Start(t, t.TempDir(), append(a.Flags(ports[0]), "--port", fmt.Sprint(ports[1]))...)
	servertest.Dial(t, fmt.Sprint("127.0.0.1:", ports[0])).Close() // a health check
	a.Refused(ports[0])
	p.AwaitLog("provide a certificate")
	if strings.Count(p.Log.String(), "TLS handshake failed") != 1 {
		t.Errorf("a health check is logged:\n%s", p.Log)
	}
}
