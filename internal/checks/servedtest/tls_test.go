package servedtest

import (
	"crypto/ed25519"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"math/big"
	"testing"
	"time"
)

const tlsPrimaryPort = ":7002"

// fixedCertificate returns a certificate and its key. They are always the same, so that a seed
// repeats its run.
func fixedCertificate(t *testing.T) string {
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	template := &x509.Certificate{SerialNumber: big.NewInt(1), NotAfter: time.Date(9999, 1, 1, 0, 0, 0, 0, time.UTC)}
	certificate, err := x509.CreateCertificate(nil, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	private, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate})) +
		string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private}))
}

// TestSimulatedPrimaryPort holds for TLS clients, whose connections pass between the relay and the
// loop at each handover.
func TestSimulatedTLS(t *testing.T) {
	c, hosts := standaloneHosts(command)
	for i := range hosts {
		hosts[i].Files["node.pem"] = fixedCertificate(t)
		hosts[i].Args = append(hosts[i].Args, "--tls-primary-port", tlsPrimaryPort[1:],
			"--tls-cert-file", "node.pem", "--tls-key-file", "node.pem", "--tls-auth-clients", "no")
	}
	w := &sessionWorkload{workload: newWorkload(c), t: t, tls: &tls.Config{InsecureSkipVerify: true}}
	simulate(t, w.test(hosts), 3, markWritten, markMoved, markHalfClosed)
}
