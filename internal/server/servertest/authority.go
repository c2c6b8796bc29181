package servertest

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"io"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// authority is a certificate authority with one server and one client certificate, stored in files.
type authority struct {
	t           *testing.T
	dir         string
	certificate *x509.Certificate
	key         *ecdsa.PrivateKey
	pool        *x509.CertPool
}

// NewAuthority returns a certificate authority whose files are in a temporary directory.
func NewAuthority(t *testing.T) *authority {
	t.Helper()
	a := &authority{t: t, dir: t.TempDir(), pool: x509.NewCertPool()}
	a.key = a.newKey()
	template := a.template("ca")
	template.IsCA, template.BasicConstraintsValid = true, true
	template.KeyUsage = x509.KeyUsageCertSign
	a.certificate = template
	a.certificate = a.sign("ca", template, a.key)
	a.pool.AddCert(a.certificate)
	a.Issue("server")
	a.Issue("client")
	return a
}

func (a *authority) newKey() *ecdsa.PrivateKey {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		a.t.Fatal(err)
	}
	return key
}

func (a *authority) template(name string) *x509.Certificate {
	return &x509.Certificate{
		SerialNumber: big.NewInt(time.Now().UnixNano()), Subject: pkix.Name{CommonName: name},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour),
		IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
}

// Issue writes name.crt and name.key.
func (a *authority) Issue(name string) {
	a.t.Helper()
	a.sign(name, a.template(name), a.newKey())
}

// IssueUntil is Issue for a certificate that has been valid for a year, and expires at the given
// time.
func (a *authority) IssueUntil(name string, notAfter time.Time) {
	a.t.Helper()
	template := a.template(name)
	template.NotBefore, template.NotAfter = time.Now().AddDate(-1, 0, 0), notAfter
	a.sign(name, template, a.newKey())
}

func (a *authority) sign(name string, template *x509.Certificate, key *ecdsa.PrivateKey) *x509.Certificate {
	a.t.Helper()
	der, err := x509.CreateCertificate(rand.Reader, template, a.certificate, &key.PublicKey, a.key)
	if err != nil {
		a.t.Fatal(err)
	}
	private, err := x509.MarshalECPrivateKey(key)
	if err != nil {
		a.t.Fatal(err)
	}
	for path, block := range map[string]*pem.Block{
		a.Path(name + ".crt"): {Type: "CERTIFICATE", Bytes: der}, a.Path(name + ".key"): {Type: "EC PRIVATE KEY", Bytes: private},
	} {
		if err := os.WriteFile(path, pem.EncodeToMemory(block), 0o600); err != nil {
			a.t.Fatal(err)
		}
	}
	certificate, err := x509.ParseCertificate(der)
	if err != nil {
		a.t.Fatal(err)
	}
	return certificate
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
	c := &Client{T: a.t, Conn: socket}
	a.t.Cleanup(c.Close)
	return c
}

func (a *authority) connect(port int, certified bool) (*tls.Conn, error) {
	config := &tls.Config{RootCAs: a.pool}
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
