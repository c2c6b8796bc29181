package connect

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"os"
	"strings"
	"time"

	"github.com/ember-cluster/ember/internal/respclient"
	"github.com/ember-cluster/ember/internal/textfile"
)

// Dial connects to Address, or to another node of its cluster. A timeout of 0 is no limit.
func (f *Flags) Dial(address string, timeout time.Duration) (net.Conn, error) {
	dialer := &net.Dialer{Timeout: timeout}
	switch {
	case address == f.Socket:
		return dialer.Dial("unix", address)
	case !f.TLS:
		return dialer.Dial("tcp", address)
	}
	config, err := f.tlsConfig()
	if err != nil {
		return nil, err
	}
	return tls.DialWithDialer(dialer, "tcp", address, config)
}

// NodePassword returns the password that a node in this environment requires, or "".
func NodePassword() string { return os.Getenv("EMBER_REQUIREPASS") }

// Login authenticates a connection. If the flags name neither a password nor another user, it tries
// the fallback password, but only on a node that demands one.
func (f *Flags) Login(client *respclient.Client, fallback string) (err error) {
	isDefaultUser := f.User == "" || f.User == "default"
	switch {
	case f.Password != nil && f.User != "":
		_, err = client.Do("AUTH", f.User, *f.Password)
	case f.Password != nil:
		_, err = client.Do("AUTH", *f.Password)
	case fallback != "" && isDefaultUser:
		if _, refusal := client.Do("PING"); NeedsLogin(refusal) {
			_, err = client.Do("AUTH", fallback)
		}
	}
	return err
}

// NeedsLogin reports whether a command has failed because the connection is not authenticated.
func NeedsLogin(err error) bool { return err != nil && strings.HasPrefix(err.Error(), "NOAUTH") }

// tlsConfig verifies as redis-cli does: it checks the certificate chain, but checks the host name
// only with --sni.
func (f *Flags) tlsConfig() (*tls.Config, error) {
	config := &tls.Config{ServerName: f.SNI, InsecureSkipVerify: f.Insecure || f.SNI == ""}
	if f.CACert != "" {
		content, err := textfile.ReadFile(f.CACert)
		if err != nil {
			return nil, fmt.Errorf("--cacert: %w", err)
		}
		if config.RootCAs = x509.NewCertPool(); !config.RootCAs.AppendCertsFromPEM(content) {
			return nil, fmt.Errorf("--cacert: there is no certificate in %s", f.CACert)
		}
	}
	if f.Cert != "" || f.Key != "" {
		certificate, err := f.keyPair()
		if err != nil {
			return nil, fmt.Errorf("--cert, --key: %w", err)
		}
		config.Certificates = []tls.Certificate{certificate}
	}
	if !f.Insecure && f.SNI == "" {
		config.VerifyConnection = func(state tls.ConnectionState) error { return verifyChain(state, config.RootCAs) }
	}
	return config, nil
}

// keyPair reads the client's certificate and its key.
func (f *Flags) keyPair() (tls.Certificate, error) {
	certificate, err := textfile.ReadFile(f.Cert)
	if err != nil {
		return tls.Certificate{}, err
	}
	key, err := textfile.ReadFile(f.Key)
	if err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair(certificate, key)
}

// verifyChain verifies a node's certificate chain without checking the host name.
func verifyChain(state tls.ConnectionState, roots *x509.CertPool) error {
	intermediates := x509.NewCertPool()
	for _, certificate := range state.PeerCertificates[1:] {
		intermediates.AddCert(certificate)
	}
	_, err := state.PeerCertificates[0].Verify(x509.VerifyOptions{Roots: roots, Intermediates: intermediates})
	return err
}
