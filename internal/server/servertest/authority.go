package servertest

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"math/big"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/ember-cluster/ember/internal/testing/testcert"
)

// authority is a certificate authority with one server and one client certificate, stored in files.
type authority struct {
	t    *testing.T
	dir  string
	root *testcert.Certificate
}

// NewAuthority returns a certificate authority whose files are in a temporary directory.
func NewAuthority(t *testing.T) *authority {
	t.Helper()
	a := &authority{t: t, dir: t.TempDir()}
	a.root = a.write(testcert.Template("ca"))
	a.Issue("server")
	a.Issue("client")
	return a
}

// Issue writes name.crt and name.key.
func (a *authority) Issue(name string) {
	a.t.Helper()
	a.write(testcert.Template(name))
}

// IssueUntil is Issue for a certificate that has been valid for a year, and expires at the given
// time.
func (a *authority) IssueUntil(name string, notAfter time.Time) {
	a.t.Helper()
	template := testcert.Template(name)
	template.NotBefore, template.NotAfter = time.Now().AddDate(-1, 0, 0), notAfter
	a.write(template)
}

// write makes a certificate, and writes it and its key to files that are named after its subject.
func (a *authority) write(template *x509.Certificate) *testcert.Certificate {
	a.t.Helper()
	c, err := testcert.New(template, a.root)
	if err != nil {
		a.t.Fatal(err)
	}
	path := a.Path(template.Subject.CommonName)
	if err := errors.Join(os.WriteFile(path+".crt", c.PEM, 0o600), os.WriteFile(path+".key", c.KeyPEM, 0o600)); err != nil {
		a.t.Fatal(err)
	}
	return c
}

func (a *authority) Path(name string) string { return filepath.Join(a.dir, name) }

// Flags returns the flags for a server with a TLS port.
func (a *authority) Flags(port int) []string {
	return []string{
		"--tls-port", fmt.Sprint(port), "--tls-cert-file", a.Path("server.crt"), "--tls-key-file", a.Path("server.key"),
		"--tls-ca-cert-file", a.Path("ca.crt"),
	}
}

// Dial connects over TLS. It presents the client certificate if certified is set.
func (a *authority) Dial(port int, certified bool) *Client {
	a.t.Helper()
	socket, err := a.connect(port, certified)
	if err != nil {
		a.t.Fatal(err)
	}
	return newClient(a.t, socket)
}

func (a *authority) connect(port int, certified bool) (*tls.Conn, error) {
	config := &tls.Config{RootCAs: a.root.Pool()}
	if certified {
		certificate, err := tls.LoadX509KeyPair(a.Path("client.crt"), a.Path("client.key"))
		if err != nil {
			return nil, err
		}
		config.Certificates = []tls.Certificate{certificate}
	}
	return tls.Dial("tcp", fmt.Sprintf("127.0.0.1:%d", port), config)
}

// Refused reports whether the server rejects a client without a certificate. With TLS 1.3, the
// client finds out only when it reads.
func (a *authority) Refused(port int) bool {
	socket, err := a.connect(port, false)
	if err != nil {
		return true
	}
	defer socket.Close()
	_, err = io.WriteString(socket, Encode("PING"))
	if err == nil {
		_, err = socket.Read(make([]byte, 1))
	}
	return err != nil
}

// Serial returns the serial number of the server's certificate.
func (a *authority) Serial(c *Client) *big.Int {
	return c.Conn.(*tls.Conn).ConnectionState().PeerCertificates[0].SerialNumber
}
