package tools

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"os"
	"strconv"
	"time"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/internal/respclient"
	"github.com/ember-cluster/ember/internal/server/config"
)

// remote holds the flags for connecting to a running cluster. They are named after redis-cli's.
type remote struct {
	Host     string            `name:"host" placeholder:"HOST" help:"Host of any node of the cluster. Default: 127.0.0.1."`
	Port     config.PortNumber `name:"port" short:"p" placeholder:"PORT" help:"Client port or primary port of that node. Default: 6379."`
	User     string            `name:"user" placeholder:"NAME" help:"ACL user name. Requires --pass."`
	Password string            `name:"pass" short:"a" env:"REDISCLI_AUTH" placeholder:"PASSWORD" help:"Password. Prefer the environment variable, because other users of this host can see arguments."`
	TLS      bool              `name:"tls" help:"Connect with TLS."`
	CACert   string            `name:"cacert" placeholder:"FILE" help:"CA certificates for verifying the nodes. Default: the system's."`
	Cert     string            `name:"cert" placeholder:"FILE" help:"Client certificate."`
	Key      string            `name:"key" placeholder:"FILE" help:"Private key of the client certificate."`
	SNI      string            `name:"sni" placeholder:"NAME" help:"Server name that the nodes' certificates must match. Default: any name."`
	Insecure bool              `name:"insecure" help:"Do not verify the nodes' certificates."`
}

const (
	dialTimeout = 5 * time.Second
	// callTimeout is long because a configuration change waits for raft.
	callTimeout = 20 * time.Second
)

// address returns the address of the first node to contact.
func (r *remote) address() string {
	return net.JoinHostPort(cmp.Or(r.Host, "127.0.0.1"), strconv.Itoa(int(cmp.Or(r.Port, 6379))))
}

// dial connects to a node and authenticates. An error names the node.
func (r *remote) dial(address string) (*respclient.Client, error) {
	connection, err := r.connect(address)
	if err != nil {
		return nil, fmt.Errorf("cannot connect to %s: %w", address, withoutAddress(err))
	}
	client := &respclient.Client{Conn: connection, Timeout: callTimeout}
	if r.Password != "" {
		login := []string{"AUTH", r.Password}
		if r.User != "" {
			login = []string{"AUTH", r.User, r.Password}
		}
		if _, err := client.Do(login...); err != nil {
			client.Close()
			return nil, fmt.Errorf("%s rejected the password: %w", address, err)
		}
	}
	// The primary port answers CLUSTER only under this name. No other port needs it, so the node
	// may refuse it.
	if _, err := client.Do("CLIENT", "SETINFO", "LIB-NAME", "embernode"); err != nil && errorCode(err) == "" {
		client.Close()
		return nil, fmt.Errorf("%s does not respond: %w", address, withoutAddress(err))
	}
	return client, nil
}

func (r *remote) connect(address string) (net.Conn, error) {
	dialer := &net.Dialer{Timeout: dialTimeout}
	if !r.TLS {
		return dialer.Dial("tcp", address)
	}
	config, err := r.tlsConfig()
	if err != nil {
		return nil, err
	}
	return tls.DialWithDialer(dialer, "tcp", address, config)
}

// tlsConfig verifies as redis-cli does: it checks the certificate chain, but checks the host name
// only with --sni.
func (r *remote) tlsConfig() (*tls.Config, error) {
	config := &tls.Config{ServerName: r.SNI, InsecureSkipVerify: r.Insecure || r.SNI == ""}
	if r.CACert != "" {
		content, err := os.ReadFile(r.CACert)
		if err != nil {
			return nil, fmt.Errorf("--cacert: %w", err)
		}
		if config.RootCAs = x509.NewCertPool(); !config.RootCAs.AppendCertsFromPEM(content) {
			return nil, fmt.Errorf("--cacert: there is no certificate in %s", r.CACert)
		}
	}
	if r.Cert != "" || r.Key != "" {
		certificate, err := tls.LoadX509KeyPair(r.Cert, r.Key)
		if err != nil {
			return nil, fmt.Errorf("--cert, --key: %w", err)
		}
		config.Certificates = []tls.Certificate{certificate}
	}
	if !r.Insecure && r.SNI == "" {
		config.VerifyConnection = func(state tls.ConnectionState) error { return verifyChain(state, config.RootCAs) }
	}
	return config, nil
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

// withoutAddress strips the address from a network error, for messages that already have it.
func withoutAddress(err error) error {
	if operation, ok := errors.AsType[*net.OpError](err); ok {
		return cmp.Or(operation.Err, err)
	}
	return err
}

// fieldOf returns a field of a RESP2 map, which is an array of alternating keys and values.
func fieldOf(reply *resp.Value, field string) string {
	for i := 0; i+1 < len(reply.Array); i += 2 {
		if string(reply.Array[i].Str) == field {
			return string(reply.Array[i+1].Str)
		}
	}
	return ""
}
