package topology

import (
	"fmt"
	"slices"

	"github.com/ember-cluster/ember/core/wire"
)

// EnableLabels is RaiseFormat to Format3, which makes the cluster use slot labels. It is refused
// while slots are migrating.
type EnableLabels struct {
	// Version is as in RaiseFormat.
	Version uint64
}

// Kind implements Command.
func (EnableLabels) Kind() CommandKind { return KindEnableLabels }

func (c EnableLabels) apply(s *State) (*State, *Refusal) {
	return RaiseFormat{To: Format3, Version: c.Version}.apply(s)
}

// Migrating reports whether any slot is open or in an atomic migration that is not committed.
func (s *State) Migrating() bool {
	return len(s.openSlots) > 0 || slices.ContainsFunc(s.migrations, func(m Migration) bool { return !m.Committed })
}

func (c EnableLabels) appendBody(dst []byte) []byte { return wire.AppendUvarint(dst, c.Version) }

// String returns the command on one line, for traces.
func (c EnableLabels) String() string {
	return fmt.Sprintf("enable labels as of version %d", c.Version)
}

// AsOf returns the command with the Version that a node with the given configuration proposes.
func (c AddSlots) AsOf(s *State) AddSlots {
	if s.Labeled() {
		c.Version = s.Version
	}
	return c
}

// WithLabelSupport returns a token with which a node may join a cluster up to Format3.
func (t JoinToken) WithLabelSupport() JoinToken {
	copy(t[len(t)-len(labelsTag):], labelsTag)
	return t
}
