package server

import (
	"context"
	"crypto/rand"
	"strconv"
	"strings"
)

// Standalone is three embernodes in standalone mode, without persistence.
type Standalone struct {
	// Nodes has the primary first.
	Nodes []*Server
	// PrimaryPorts are the same processes, with the primary port as their Port.
	PrimaryPorts []*Server
}

// StartStandalone starts a primary with two replicas, and waits until they are in sync. The nodes
// talk to each other over TLS if that is set, and otherwise with a cluster secret.
func (f *Fleet) StartStandalone(ctx context.Context, tls bool) (*Standalone, error) {
	settings, err := f.busProtection(tls)
	if err != nil {
		return nil, err
	}
	settings = append(settings, "--standalone", "--appendonly", "no")
	s := &Standalone{}
	for replicas := range 3 {
		port, err := f.freePort()
		if err != nil {
			return nil, err
		}
		own := []string{"--primary-port", strconv.Itoa(port)}
		if replicas > 0 {
			own = append(own, "--seed-peers", address(s.Nodes[0].Port))
		}
		node, err := f.launch(ctx, Ember, append(own, settings...))
		if err != nil {
			return nil, err
		}
		s.Nodes = append(s.Nodes, node)
		if err := node.await(ctx, "joined the shard", startLimit, func() bool { return s.serves(ctx, replicas) }); err != nil {
			return nil, node.Explain(err)
		}
		atPrimaryPort := *node
		atPrimaryPort.Port = port
		s.PrimaryPorts = append(s.PrimaryPorts, &atPrimaryPort)
	}
	return s, nil
}

// serves reports whether the first node accepts writes and has that many replicas in sync.
func (s *Standalone) serves(ctx context.Context, replicas int) bool {
	primary := s.Nodes[0]
	if _, err := primary.Call(ctx, "DEL", "probe"); err != nil {
		return false
	}
	info, err := primary.Call(ctx, "INFO", "everything")
	primary.Version = versionOf(info)
	return err == nil && (replicas == 0 || strings.Contains(info, "ember_in_sync_replicas:"+strconv.Itoa(replicas)))
}

// busProtection returns the settings for a new cluster secret, or for TLS between the nodes.
func (f *Fleet) busProtection(tls bool) ([]string, error) {
	if !tls {
		return []string{"--cluster-secret", rand.Text() + rand.Text()}, nil
	}
	files, err := f.certificate()
	return append(files, "--tls-cluster", "yes"), err
}
