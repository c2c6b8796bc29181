package server

import (
	"context"
	"crypto/rand"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/ember-cluster/ember/internal/testing/testcert"
)

// Setup selects features that every kind of server has.
type Setup struct {
	// TLS opens a port for clients without certificates, which the loads then use.
	TLS bool
	// Password protects the default user.
	Password bool
	// Replica adds a replica, and turns on the log of both nodes with appendfsync everysec.
	Replica bool
	// FsyncAlways turns on the log with appendfsync always.
	FsyncAlways bool
	// Defaults leaves persistence as each server has it by default, with or without a replica.
	Defaults bool
	// NodeTLS turns on TLS between the nodes. It needs TLS and Replica.
	NodeTLS bool
	// Distant puts a round trip of 2 ms between the nodes, and needs Replica. The clients stay beside
	// the primary.
	Distant bool
}

// StartSetup starts an empty primary. The shard has no replica unless the setup asks for one.
func (f *Fleet) StartSetup(ctx context.Context, kind string, setup Setup) (*Shard, error) {
	var settings []string
	if setup.TLS {
		files, err := f.certificate()
		if err != nil {
			return nil, err
		}
		settings = append(files, "--tls-port", anyPort, "--tls-auth-clients", "no")
	}
	if setup.Password {
		password := rand.Text()
		settings = append(settings, "--requirepass", password, "--masterauth", password)
	}
	if setup.NodeTLS {
		settings = append(settings, "--tls-cluster", "yes", "--tls-replication", "yes")
	}
	settings = append(settings, setup.persistence(kind)...)
	if setup.Distant {
		settings = append(settings, "--cluster-announce-ip", farHost)
	}
	if setup.Replica {
		return f.startEmptyShard(ctx, kind, settings)
	}
	primary, err := f.Start(ctx, kind, settings...)
	return &Shard{Primary: primary, fleet: f}, err
}

// persistence returns the settings for the log and the dumps.
func (s Setup) persistence(kind string) []string {
	switch {
	case s.Defaults && kind == Ember:
		return []string{"--appendonly", "yes"} // its default, which Start would otherwise turn off
	case s.Defaults:
		return []string{"--save", "3600 1 300 100 60 10000"} // their default, likewise
	case s.FsyncAlways:
		return []string{"--appendonly", "yes", "--appendfsync", "always"}
	case s.Replica:
		return []string{"--appendonly", "yes", "--appendfsync", "everysec"}
	}
	return []string{"--appendonly", "no"}
}

// anyPort stands for a free port in the setting tls-port.
const anyPort = "any"

// certificate returns the settings for the fleet's certificate, which is its own authority.
func (f *Fleet) certificate() ([]string, error) {
	file := filepath.Join(f.directory, "node.pem")
	settings := []string{"--tls-cert-file", file, "--tls-key-file", file, "--tls-ca-cert-file", file}
	if _, err := os.Stat(file); err == nil {
		return settings, nil
	}
	template := testcert.Template("node")
	template.NotAfter = time.Now().Add(24 * time.Hour)
	certificate, err := testcert.New(template, nil)
	if err != nil {
		return nil, err
	}
	return settings, os.WriteFile(file, slices.Concat(certificate.PEM, certificate.KeyPEM), 0o600)
}
