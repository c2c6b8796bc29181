// Package testcert makes TLS certificates for tests and benchmarks.
package testcert

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"net"
	"time"
)

// Certificate is a certificate with its key.
type Certificate struct {
	TLS         tls.Certificate
	PEM, KeyPEM []byte
}

// Template describes a certificate for servers and clients on 127.0.0.1 and the given hosts. It is
// valid from an hour ago until an hour from now.
func Template(name string, hosts ...string) *x509.Certificate {
	return &x509.Certificate{
		Subject:   pkix.Name{CommonName: name},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour),
		DNSNames: hosts, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
}

// New returns a certificate with a new key. If issuer is nil, the certificate is its own authority
// and can issue others.
func New(template *x509.Certificate, issuer *Certificate) (*Certificate, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	own := *template
	signer := tls.Certificate{Leaf: &own, PrivateKey: key}
	if issuer != nil {
		signer = issuer.TLS
	} else {
		own.IsCA, own.BasicConstraintsValid = true, true
	}
	der, err := x509.CreateCertificate(rand.Reader, &own, signer.Leaf, &key.PublicKey, signer.PrivateKey)
	if err != nil {
		return nil, err
	}
	private, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, err
	}
	c := &Certificate{
		PEM:    pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}),
		KeyPEM: pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private}),
	}
	c.TLS, err = tls.X509KeyPair(c.PEM, c.KeyPEM)
	return c, err
}

// Pool returns a pool that trusts only this certificate.
func (c *Certificate) Pool() *x509.CertPool {
	pool := x509.NewCertPool()
	pool.AddCert(c.TLS.Leaf)
	return pool
}
