package main

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/linearizability/checker"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines"
	"github.com/ember-cluster/ember/sim/simtest"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/protobuf/types/known/wrapperspb"
)

func TestMain(m *testing.M) { goroutines.Main(m) }

// newCertificate returns a self-signed certificate for the host "counter" and its key, as PEM.
func newCertificate() (certificate, key []byte) {
	public, private, err := ed25519.GenerateKey(rand.Reader)
	check(err)
	template := &x509.Certificate{DNSNames: []string{"counter"}, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour)}
	certificate, err = x509.CreateCertificate(rand.Reader, template, template, public, private)
	check(err)
	key, err = x509.MarshalPKCS8PrivateKey(private)
	check(err)
	certificate = pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate})
	return certificate, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})
}

const retries = `{"methodConfig": [{"name": [{"service": "Counter"}], "waitForReady": true, "retryPolicy": {
	"maxAttempts": 4, "initialBackoff": "0.01s", "maxBackoff": "0.1s", "backoffMultiplier": 2, "retryableStatusCodes": ["UNAVAILABLE"]
}}]}`

func dial(certificate []byte) *grpc.ClientConn {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(certificate)
	connection, err := grpc.NewClient("counter:443",
		grpc.WithTransportCredentials(credentials.NewClientTLSFromCert(roots, "")), grpc.WithDefaultServiceConfig(retries))
	check(err)
	return connection
}

func increment(connection *grpc.ClientConn, id string) (int64, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	var reply wrapperspb.Int64Value
	err := connection.Invoke(ctx, "/Counter/Increment", wrapperspb.String(id), &reply)
	return reply.Value, err
}

// TestCounter checks that each request counts once, although gRPC retries it.
func TestCounter(t *testing.T) {
	certificate, key := newCertificate()
	env := []string{"CERTIFICATE=" + string(certificate), "KEY=" + string(key), "DEDUPLICATE=" + os.Getenv("DEDUPLICATE")}
	test := goroutines.Test{Hosts: []goroutines.Host{{Name: "counter", Package: ".", Env: env}}, Duration: 10 * time.Second}
	test.Options.Seeds = simtest.Seeds{First: 1, Last: 20}
	test.Every = 50 * time.Millisecond
	test.Input = func(_ *sim.Random, n int) []string { return []string{fmt.Sprint("request-", n)} }
	history := goroutines.NewHistory(checker.Model[int64, string, int64]{
		Step: func(value int64, _ string) (next, reply int64) { return value + 1, value + 1 },
	}, checker.Options{})
	test.Client = func(inputs <-chan []string) {
		connection := dial(certificate)
		defer connection.Close()
		for in := range inputs {
			op := history.Call(in[0])
			if value, err := increment(connection, in[0]); err == nil {
				op.Return(value)
			}
		}
	}
	test.Recovered = func() error {
		connection := dial(certificate)
		defer connection.Close()
		_, err := increment(connection, "last")
		return err
	}
	goroutines.Run(t, test)
}

func TestRetryCountsTwiceWithoutDeduplication(t *testing.T) {
	test := exec.Command(os.Args[0], "-test.run=^TestCounter$")
	test.Env = append(os.Environ(), "DEDUPLICATE=off", "SIM_REPLAY=testdata/found/counted-twice.sim")
	if output, err := test.CombinedOutput(); err == nil || !strings.Contains(string(output), "violation: linearizability") {
		t.Errorf("the saved run does not count a request twice: %v", err)
	}
}
