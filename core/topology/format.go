package topology

import (
	"bytes"
	"fmt"

	"github.com/ember-cluster/ember/core/wire"
)

// Format is a cluster's format level. It says which records and messages every member can read, so
// a node writes or sends something new only if State.Format has reached the level that introduced
// it. A node always reads all levels of its release, because a peer may learn of a rise first.
//
// The store serves at no level below LowestServedFormat, and LeaveOldFormat takes a cluster there. From
// there on, the level rises by one when all members have confirmed that they support the next. It never
// falls. A release refuses a configuration above its newest level, and a cluster refuses a joining
// node whose newest level is below its own.
//
// To change a format, add a constant here and return it from NewestFormat.
type Format uint8

const (
	// Format2 is the level of release d261056.
	Format2 Format = iota + 2
	// Format3 is the level of release 995fe231. It adds slot labels and the expiry floor.
	Format3
	// Format4 is the level of commit 12dbab18. It adds staged keys.
	Format4
	// Format5 is the level of release 0.2.0. It adds the directed form of the mutations Rename and
	// Copy, and mutations of a single function library.
	Format5
	// Format6 is the level of release 0.3.0. It adds shared settings, the message that passes
	// scripts to the next primary, the claims of the target of an open slot, and DeleteSlots.Boot.
	Format6
	// Format7 is the level of release 0.4.0. It adds the message with a wall time, the one
	// in which a primary offers its role, and Shard.Unsynced.
	Format7
	// Format8 is the level of release 0.5.0. It adds the calls to the voters, the proof of a password, sequence
	// numbers in published messages, draining nodes, RaiseDatabases, and a Batch of MaxBatch commands besides its guard.
	Format8
	// Format9 is the level of release 0.9.0. It adds shared settings in cluster mode.
	Format9
)

// NewestFormat returns the highest level that this release supports.
func NewestFormat() Format { return Format9 }

// Format returns the cluster's format level.
func (s *State) Format() Format { return s.format }

// WithFormat returns the same version at a level that is at least the current one. It is for the
// first configuration of a new cluster. A running cluster commits RaiseFormat.
func (s *State) WithFormat(level Format) *State {
	next := s.copy()
	if !s.Labeled() && level >= Format3 {
		next.placements = s.impliedPlacements()
		next.migrations = nil
	}
	next.format = max(s.format, level)
	return next
}

// RaiseFormat raises the format level to To, which must be the next one. No command undoes it.
type RaiseFormat struct {
	To Format
	// Version is the configuration version at which every member confirmed its support. The
	// command is refused at any other, because a node may have joined or been downgraded since.
	Version uint64
}

// Kind implements Command. The rise to Format3 has a kind of its own.
func (c RaiseFormat) Kind() CommandKind {
	if c.To == Format3 {
		return kindEnableLabels
	}
	return kindRaiseFormat
}

func (c RaiseFormat) apply(s *State) (*State, *Refusal) {
	// Only labels could tell the two copies of a migrating slot apart.
	ambiguous := c.To == Format3 && s.Migrating()
	switch {
	case c.To <= s.format:
		return s, nil
	case c.Version != s.Version || c.To != s.format+1 || c.To > NewestFormat() || ambiguous:
		return nil, &Refusal{Reason: StaleVersion, Expected: c.Version, Actual: s.Version}
	}
	return s.WithFormat(c.To), nil
}

func (c RaiseFormat) appendBody(dst []byte) []byte {
	if c.To != Format3 {
		dst = append(dst, byte(c.To))
	}
	return wire.AppendUvarint(dst, c.Version)
}

// String returns the command on one line, for traces.
func (c RaiseFormat) String() string {
	return fmt.Sprintf("raise the format level to %d as of version %d", c.To, c.Version)
}

// format reads a level above Format3. The lower ones have no encoding of their own.
func (d *decoder) format() Format {
	level := Format(d.Uint8())
	switch {
	case level > NewestFormat():
		d.Fail(wire.BadVersion)
	case level <= Format3:
		d.Fail(wire.Malformed)
	}
	return level
}

// A join token names the newest level of its node, because a host of an earlier release rejects a
// Join with any additional field:
//
//	┌────────┬───────────┬───────┬────────────────────────────┐
//	│ random │ formatTag │ level │ labelsTag or standaloneTag │
//	│ 6 B    │ 3 B       │ 1 B   │ 6 B                        │
//	└────────┴───────────┴───────┴────────────────────────────┘
//
// The token of a node of Format3 has only the last part, and that of Format2 is all random.
const (
	formatTag   = "fmt"
	formatTagAt = 6
	labelsTag   = "labels"
)

// WithNewestFormat returns a token with which a node may join a cluster of any level that this
// release supports.
func (t JoinToken) WithNewestFormat() JoinToken {
	copy(t[formatTagAt:], append([]byte(formatTag), byte(NewestFormat())))
	copy(t[len(t)-len(labelsTag):], labelsTag)
	return t
}

// format returns the newest level that the token's node supports.
func (t JoinToken) format() Format {
	if !bytes.HasSuffix(t[:], []byte(labelsTag)) && t.Databases() == 0 {
		return Format2
	}
	if rest, tagged := bytes.CutPrefix(t[formatTagAt:], []byte(formatTag)); tagged {
		return max(Format(rest[0]), Format3)
	}
	return Format3
}
