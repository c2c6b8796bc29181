package engine

import (
	"encoding/base64"
	"fmt"

	"github.com/ember-cluster/ember/core/membership"
	"github.com/ember-cluster/ember/core/topology"
)

// An entry is what a member announces about itself in the configuration. Format level 8 has no fields
// for that, so this file maps it to fields of topology.Node for which members have no other use:
//
//	TLSPort          weight + 1, and durableFlag; a request to join has this field too
//	Clients.Port     version
//	Clients.TLSPort  the role
//	Hostname         the metadata, in metadataEncoding
//
// Release 0.8.0 reads the same fields, so the mapping must not change.
type entry struct {
	weight    int
	version   uint16
	isDurable bool
	role      role
}

// A role says what a member does with state. Release 0.8.0 holds hearings if all voters and members of its
// shard have a role.
type role uint16

const (
	noRole        role = iota // it has no state, or has only just joined
	fixedReplicas             // release 0.8.0 with Replicas: it stops if their number changes, and sends no backup
	movesSlots                // it has member.Options.State
	replicates
)

const durableFlag = 1 << 14

func (e entry) announce(s *membership.Settings) {
	s.AnnounceTLSPort = int64(e.weight + 1)
	if e.isDurable {
		s.AnnounceTLSPort |= durableFlag
	}
	s.AnnounceClientPort = int64(e.version)
	s.AnnounceClientTLSPort = int64(e.role)
}

func entryOf(n *topology.Node) entry {
	e := entry{weight: defaultWeight, version: n.Clients.Port, isDurable: n.TLSPort&durableFlag != 0}
	e.role = role(n.Clients.TLSPort)
	if n.TLSPort != 0 { // releases before 0.7.0 have stored no weight
		e.weight = int(n.TLSPort&^durableFlag) - 1
	}
	return e
}

var metadataEncoding = base64.NewEncoding("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-.").WithPadding(base64.NoPadding)

func announceMetadata(s *membership.Settings, metadata string) error {
	if len(metadata) > MaxMetadata {
		return fmt.Errorf("member: %d bytes of metadata exceed the limit of %d", len(metadata), MaxMetadata)
	}
	s.AnnounceHostname = metadataEncoding.EncodeToString([]byte(metadata))
	return nil
}

func metadataOf(n *topology.Node) string { return decodeMetadata(n.Hostname) }

func decodeMetadata(hostname string) string {
	metadata, _ := metadataEncoding.DecodeString(hostname) // only announceMetadata writes it
	return string(metadata)
}
