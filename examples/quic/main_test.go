package main

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines"
	"github.com/ember-cluster/ember/sim/simtest"
	"github.com/quic-go/quic-go/http3"
)

func TestMain(m *testing.M) { goroutines.Main(m) }

// newCertificate returns a self-signed certificate for the host "echo" and its key, as PEM.
func newCertificate(t *testing.T) (certificate, key []byte) {
	public, private, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{DNSNames: []string{"echo"}, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour)}
	if certificate, err = x509.CreateCertificate(rand.Reader, template, template, public, private); err != nil {
		t.Fatal(err)
	}
	if key, err = x509.MarshalPKCS8PrivateKey(private); err != nil {
		t.Fatal(err)
	}
	certificate = pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate})
	return certificate, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})
}

func newClient(certificate []byte) *http.Client {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(certificate)
	return &http.Client{Transport: &http3.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}, Timeout: time.Second}
}

func echo(client *http.Client, text string) (string, error) {
	response, err := client.Post("https://echo/", "text/plain", strings.NewReader(text))
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return "", errors.New(response.Status)
	}
	reply, err := io.ReadAll(response.Body)
	return string(reply), err
}

// TestEcho checks that each reply equals its request, although datagrams are lost, duplicated and
// reordered.
func TestEcho(t *testing.T) {
	certificate, key := newCertificate(t)
	server := goroutines.Host{
		Name: "echo", Package: ".",
		Args:  []string{fmt.Sprint("-single-read=", os.Getenv("READS") == "single")},
		Files: map[string]string{"certificate.pem": string(certificate), "key.pem": string(key)},
	}
	test := goroutines.Test{Hosts: []goroutines.Host{server}, Duration: 10 * time.Second}
	test.Options.Seeds, test.Options.Marks = simtest.Seeds{First: 1, Last: 20}, []string{"echoed"}
	test.Input = func(r *sim.Random, n int) []string { // a word, and how often it is repeated
		return []string{fmt.Sprint(n, ","), fmt.Sprint(1 + r.IntN(4000))}
	}
	test.Client = func(inputs <-chan []string) {
		client := newClient(certificate)
		for in := range inputs {
			count, _ := strconv.Atoi(in[1])
			request := strings.Repeat(in[0], count)
			reply, err := echo(client, request)
			if err != nil {
				continue
			}
			goroutines.Mark("echoed")
			if reply != request {
				t.Errorf("the reply to %d bytes differs, and has %d", len(request), len(reply))
			}
		}
	}
	test.Recovered = func() error {
		_, err := echo(newClient(certificate), "last")
		return err
	}
	goroutines.Run(t, test)
}

func TestSingleReadTruncatesTheReply(t *testing.T) {
	test := exec.Command(os.Args[0], "-test.run=^TestEcho$")
	test.Env = append(os.Environ(), "READS=single", "SIM_REPLAY=testdata/found/single-read.sim")
	if output, err := test.CombinedOutput(); err == nil || !strings.Contains(string(output), "bytes differs") {
		t.Errorf("the saved run does not truncate a reply: %v", err)
	}
}
