package server

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"

	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/transport"
	"github.com/ember-cluster/ember/transport/udp"
)

// busTLS loads the certificates with which nodes authenticate each other. It returns nil if they do
// not use TLS. An error is one line.
func busTLS(s *settings.Settings) (*udp.TLS, error) {
	if !s.UsesTLS() {
		if s.BusTLSMode != "require" {
			return nil, fmt.Errorf("tls-cluster-mode %s needs tls-cluster yes", s.BusTLSMode)
		}
		return nil, nil
	}
	if s.CACertFile == "" && s.CACertDir == "" {
		return nil, errors.New("TLS between nodes needs tls-ca-cert-file or tls-ca-cert-dir")
	}
	mutual := s.TLSSettings
	mutual.AuthClients = "yes" // that setting is for clients only
	server, err := tlsConfig(&mutual)
	if err != nil {
		return nil, err
	}
	client := &tls.Config{
		Certificates: server.Certificates, MinVersion: server.MinVersion, MaxVersion: server.MaxVersion, CipherSuites: server.CipherSuites,
		// As in Redis, any certificate of the authority will do. Nodes dial addresses, which
		// certificates seldom name.
		InsecureSkipVerify: true, // VerifyConnection verifies the chain
		VerifyConnection:   func(state tls.ConnectionState) error { return verifyServer(state, server.ClientCAs) },
	}
	clientFile := "tls-cert-file"
	if s.ClientCertFile != "" || s.ClientKeyFile != "" {
		clientFile = "tls-client-cert-file"
		certificate, err := loadCertificate(clientFile, s.ClientCertFile, "tls-client-key-file", s.ClientKeyFile)
		if err != nil {
			return nil, err
		}
		client.Certificates = []tls.Certificate{certificate}
	}
	if !allowsUsage(client.Certificates[0].Leaf, x509.ExtKeyUsageClientAuth) {
		return nil, fmt.Errorf("%s: a node is also a client of other nodes, but the certificate is not for client authentication. "+
			"Add the extended key usage clientAuth, or name another certificate in tls-client-cert-file", clientFile)
	}
	return &udp.TLS{
		Server: server, Client: client, SourcePort: uint16(s.AnnounceBusPort),
		SendPlain: s.BusTLSMode == "accept", AcceptPlain: s.BusTLSMode != "require",
	}, nil
}

// verifyServer verifies a server's certificate chain without checking the host name.
func verifyServer(state tls.ConnectionState, roots *x509.CertPool) error {
	intermediates := x509.NewCertPool()
	for _, certificate := range state.PeerCertificates[1:] {
		intermediates.AddCert(certificate)
	}
	_, err := state.PeerCertificates[0].Verify(x509.VerifyOptions{Roots: roots, Intermediates: intermediates})
	return err
}

func allowsUsage(certificate *x509.Certificate, usage x509.ExtKeyUsage) bool {
	if certificate == nil || len(certificate.ExtKeyUsage) == 0 {
		return true
	}
	for _, allowed := range certificate.ExtKeyUsage {
		if allowed == usage || allowed == x509.ExtKeyUsageAny {
			return true
		}
	}
	return false
}

// setTLS gives the bus new TLS options, or does nothing if they are nil. A bus that was opened
// without TLS cannot get it.
func (b *bus) setTLS(options *udp.TLS) {
	if options == nil {
		return
	}
	options.OnFailure = func(peer transport.Address, err error) {
		b.tlsFailures.Add(1)
		b.lastTLSFailure.Store(&tlsFailure{peer, err})
	}
	b.tls.Store(options)
	for _, socket := range b.sockets {
		socket.SetTLS(*options)
	}
}

// tlsFailure is a connection or datagram that the bus has refused or could not make.
type tlsFailure struct {
	peer transport.Address
	err  error
}

// clientTLS returns the configuration for a connection to another node, or nil if it is made
// without TLS. Any goroutine may call it.
func (b *bus) clientTLS() *tls.Config {
	options := b.tls.Load()
	if options == nil || options.SendPlain {
		return nil
	}
	return options.Client
}
