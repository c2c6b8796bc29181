package topology

import (
	"fmt"

	"github.com/ember-cluster/ember/core/wire"
)

// The commands in this file must not be proposed before labels are enabled, because earlier
// releases cannot decode them.

// ExpectVersion is refused unless the configuration has this version. As the first command of a
// Batch it makes the batch a compare-and-set on the whole configuration: if any command is refused,
// none takes effect.
type ExpectVersion struct{ Version uint64 }

// Guard returns a batch that applies all of the commands to exactly this configuration, or none.
func (s *State) Guard(commands ...Command) Batch {
	return Batch{Commands: append([]Command{ExpectVersion{s.Version}}, commands...)}
}

// Guarded reports whether the batch begins with ExpectVersion.
func (b Batch) Guarded() bool {
	return len(b.Commands) > 0 && b.Commands[0].Kind() == kindExpectVersion
}

// Kind implements Command.
func (ExpectVersion) Kind() CommandKind { return kindExpectVersion }

func (c ExpectVersion) apply(s *State) (*State, *Refusal) {
	if c.Version != s.Version {
		return nil, &Refusal{Reason: StaleVersion, Expected: c.Version, Actual: s.Version}
	}
	return s, nil
}

func (c ExpectVersion) appendBody(dst []byte) []byte { return wire.AppendUvarint(dst, c.Version) }

// String returns the command on one line, for traces.
func (c ExpectVersion) String() string { return fmt.Sprintf("expect version %d", c.Version) }

// SetExcluded records whether a node is excluded from voting (cluster-voter no).
type SetExcluded struct {
	Node     NodeID
	Excluded bool
}

// Excluded reports whether a node has asked not to be a voter.
func (s *State) Excluded(id NodeID) bool { return contains(s.excluded, id) }

// Kind implements Command.
func (SetExcluded) Kind() CommandKind { return kindSetExcluded }

func (c SetExcluded) apply(s *State) (*State, *Refusal) {
	switch _, member := s.nodeIndex(c.Node); {
	case !member:
		return nil, &Refusal{Reason: UnknownNode, Node: c.Node}
	case !s.Labeled():
		return nil, &Refusal{Reason: InvalidVoters, Detail: "the cluster's upgrade is not complete"}
	case s.Excluded(c.Node) == c.Excluded:
		return s, nil
	}
	next := s.copy()
	next.excluded = without(s.excluded, c.Node)
	if c.Excluded {
		next.excluded = insertSorted(s.excluded, c.Node, NodeID.Compare)
	}
	return next, nil
}

func (c SetExcluded) appendBody(dst []byte) []byte {
	return wire.AppendBool(append(dst, c.Node[:]...), c.Excluded)
}

// String returns the command on one line, for traces.
func (c SetExcluded) String() string {
	return fmt.Sprintf("exclude node %s from voting: %t", shortNode(c.Node), c.Excluded)
}

// excluded reads the section of the excluded nodes, which is omitted if there are none.
func (d *decoder) excluded(s *State) {
	for _, at := range d.positions(len(s.nodes)) {
		s.excluded = append(s.excluded, s.nodes[at].ID)
	}
	if len(s.excluded) == 0 || !s.Labeled() {
		d.Fail(wire.Malformed)
	}
}
