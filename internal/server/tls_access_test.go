package server

import (
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/internal/server/servertest"
)

func TestCipherLists(t *testing.T) {
	for list, want := range map[string]int{
		"DEFAULT:!MEDIUM": 10, "HIGH:!aNULL:!MD5:!SHA1": 6, "EECDH+AESGCM:EDH+AESGCM": 4, "ALL:-AES:AES256+aRSA": 4, "!AES:ALL": 2,
		"ECDHE-RSA-AES256-GCM-SHA384,DHE-RSA-AES256-GCM-SHA384": 1, "CHACHA20:+AES": 2, "DEFAULT@SECLEVEL=2": 10, "RSA": 0, "!": 0,
	} {
		if allowed, err := tlsCiphers(list); len(allowed) != want || (err != nil) != (want == 0) {
			t.Errorf("%q allows %d ciphers instead of %d: %v", list, len(allowed), want, err)
		}
	}
}

func TestCiphersCanBeRestricted(t *testing.T) {
	a, ports := servertest.NewAuthority(t), servertest.FreePorts(t, 2)
	_, address := serveInProcess(t, nil, append(a.Flags(ports[0]), "--port", fmt.Sprint(ports[1]), "--tls-auth-clients", "no")...)
	accepts := func(suite uint16) bool {
		config := &tls.Config{InsecureSkipVerify: true, MaxVersion: tls.VersionTLS12, CipherSuites: []uint16{suite}}
		connection, err := tls.Dial("tcp", fmt.Sprint("127.0.0.1:", ports[0]), config)
		if err == nil {
			connection.Close()
		}
		return err == nil
	}
	const weak, strong = tls.TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA, tls.TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384
	if !accepts(weak) {
		t.Error("a default cipher is refused")
	}
	servertest.Dial(t, address).Expect("OK", "CONFIG", "SET", "tls-ciphers", "ECDHE-ECDSA-AES256-GCM-SHA384")
	if accepts(weak) || !accepts(strong) {
		t.Error("tls-ciphers has no effect")
	}
}

func TestUnsupportedCiphersLeaveTLS13(t *testing.T) {
	flags := append(servertest.NewAuthority(t).Flags(7000), "--tls-ciphers", "DHE-RSA-AES256-GCM-SHA384")
	s := parse(t, flags...).Settings.TLSSettings
	for _, s.Protocols = range []string{"", "TLSv1.3"} {
		if config, err := tlsConfig(&s); err != nil || config.MinVersion != tls.VersionTLS13 {
			t.Errorf("tls-protocols %q does not give only TLS 1.3: %v", s.Protocols, err)
		}
	}
	s.Protocols = "TLSv1.2"
	if _, err := tlsConfig(&s); err == nil {
		t.Error("a configuration that allows no handshake is accepted")
	}
}

func TestCertificateNamesTheUser(t *testing.T) {
	a, ports := servertest.NewAuthority(t), servertest.FreePorts(t, 2)
	_, address := serveInProcess(t, nil, append(a.Flags(ports[0]), "--port", fmt.Sprint(ports[1]), "--tls-auth-clients", "optional")...)
	admin := servertest.Dial(t, address)
	admin.Expect("OK", "ACL", "SETUSER", "client", "on", "+@all")
	a.Dial(ports[0], true).Expect("default", "ACL", "WHOAMI")
	admin.Expect("OK", "CONFIG", "SET", "tls-auth-clients-user", "cn")
	a.Dial(ports[0], true).Expect("client", "ACL", "WHOAMI")
	a.Dial(ports[0], false).Expect("default", "ACL", "WHOAMI")

	admin.Expect("OK", "ACL", "SETUSER", "client", "off")
	a.Dial(ports[0], true).Expect("default", "ACL", "WHOAMI")
	if log := admin.Call("ACL", "LOG"); !strings.Contains(log, "reason tls-cert") || !strings.Contains(log, "username client") {
		t.Errorf("ACL LOG: %s", log)
	}
}

func TestNamesOfACertificate(t *testing.T) {
	leaf := &x509.Certificate{
		Subject: pkix.Name{CommonName: "guest\nadmin"},
		URIs:    []*url.URL{{Scheme: "urn", Opaque: "a"}, {Scheme: "spiffe", Host: "shop", Path: "/web"}},
	}
	state := tls.ConnectionState{VerifiedChains: [][]*x509.Certificate{{leaf}}}
	for field, want := range map[string]string{"CN": "", "URI": "urn:a\nspiffe://shop/web\n", "off": ""} {
		if got := certifiedNames(state, field); got != want {
			t.Errorf("%s: %q, want %q", field, got, want)
		}
	}
}

func TestCertifiedUserIsRelayedAndSurvivesAHandover(t *testing.T) {
	a := servertest.NewAuthority(t)
	flags := []string{"--tls-auth-clients-user", "CN", "--user", "client", "on", "+@all"}
	nodes := startWithPrimaryPorts(t, slices.Concat(a.Flags(0), flags)...)
	direct, relayed := a.Dial(nodes[0].tlsPort, true), a.Dial(nodes[2].tlsPort, true)
	direct.Expect("client", "ACL", "WHOAMI")
	relayed.Expect("client", "ACL", "WHOAMI")
	nodes[1].admin().Expect("OK", "CLUSTER", "FAILOVER")
	servertest.Await(t, "the primary has handed over", func() bool { return strings.HasPrefix(nodes[0].ask("ROLE"), "slave") })
	direct.Expect("client", "ACL", "WHOAMI")
	relayed.Expect("client", "ACL", "WHOAMI")
}
