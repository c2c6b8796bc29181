package tlsserver

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"io"
	"net"
	"slices"
	"strings"
	"testing"
)

// An echo passes what a client writes to a Conn in small pieces, and returns the data.
type echo struct {
	net.Conn
	server  Conn
	replies bytes.Buffer
}

func (e *echo) Read(buffer []byte) (int, error) { return e.replies.Read(buffer) }

func (e *echo) Write(written []byte) (int, error) {
	for piece := range slices.Chunk(written, 7) {
		data, reply, _ := e.server.Receive(piece)
		e.replies.Write(reply)
		if len(data) > 0 {
			e.replies.Write(e.server.Seal(data))
		}
	}
	return len(written), nil
}

func dial(version uint16, curves ...tls.CurveID) *tls.Conn {
	own, roots := NewCertificate("db"), x509.NewCertPool()
	roots.AddCert(must(x509.ParseCertificate(own.Certificate[0])))
	config := &tls.Config{ServerName: "db", RootCAs: roots, MaxVersion: version, CurvePreferences: curves}
	return tls.Client(&echo{server: Conn{Certificate: own}}, config)
}

func TestGoClientExchangesData(t *testing.T) {
	client, sent := dial(tls.VersionTLS13), bytes.Repeat([]byte("data\x00"), 20000)
	if _, err := client.Write(sent); err != nil {
		t.Fatal(err)
	}
	if got, err := io.ReadAll(client); !bytes.Equal(got, sent) {
		t.Errorf("%d of %d bytes return: %v", len(got), len(sent), err)
	}
}

func TestClientMayChooseAnyCurve(t *testing.T) {
	for _, curve := range []tls.CurveID{tls.X25519, tls.CurveP256, tls.CurveP384, tls.CurveP521} {
		if err := dial(tls.VersionTLS13, curve).Handshake(); err != nil {
			t.Errorf("%v: %v", curve, err)
		}
	}
}

func TestOldClientGetsAnAlert(t *testing.T) {
	if err := dial(tls.VersionTLS12).Handshake(); err == nil || !strings.Contains(err.Error(), "handshake failure") {
		t.Errorf("the error is %v", err)
	}
}
