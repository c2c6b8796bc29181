package topology

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/ember-cluster/ember/core/wire"
)

// EnableLabels makes a cluster of an earlier release use slot labels. Earlier releases cannot read
// the resulting state, and no command undoes it. It is refused while slots are migrating.
type EnableLabels struct {
	// Version is the configuration version at which every member confirmed its support. The
	// command is refused at any other, because a node may have joined or been downgraded since.
	Version uint64
}

// Kind implements Command.
func (EnableLabels) Kind() CommandKind { return KindEnableLabels }

func (c EnableLabels) apply(s *State) (*State, *Refusal) {
	switch {
	case s.labeled:
		return s, nil
	case c.Version != s.Version || s.Migrating():
		return nil, &Refusal{Reason: StaleVersion, Expected: c.Version, Actual: s.Version}
	}
	return s.WithLabels(), nil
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
	if s.labeled {
		c.Version = s.Version
	}
	return c
}

// labelsTag ends the join token of a node that supports slot labels. It is in the token because a
// host of an earlier release rejects a Join with any additional field.
const labelsTag = "labels"

// WithLabelSupport returns a token with which a node may join a cluster that uses slot labels.
func (t JoinToken) WithLabelSupport() JoinToken {
	copy(t[len(t)-len(labelsTag):], labelsTag)
	return t
}

func (t JoinToken) supportsLabels() bool {
	return bytes.HasSuffix(t[:], []byte(labelsTag)) || t.Databases() > 0
}
