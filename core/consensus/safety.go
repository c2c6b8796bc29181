package consensus

import (
	"fmt"
	"slices"

	"github.com/ember-cluster/ember/core/wire"
)

// Safety observes all machines of a group and reports violations of raft's guarantees (the Raft
// paper, figure 3). It is meant for tests and simulations.
//
//   - Election Safety: a term has at most one leader.
//   - Leader Append-Only and Log Matching: an index and a term identify the same entry on every
//     node.
//   - Leader Completeness: a leader has every entry committed in earlier terms.
//   - State Machine Safety: no two nodes apply different entries at the same index.
//   - Durability: a committed entry is on the disks of a majority of the voters.
//
// The zero value is ready to use.
type Safety struct {
	leaders   map[uint64]wire.NodeID // by term
	committed map[uint64]uint64      // by index, the term of each entry seen as committed
	highest   uint64                 // highest index in committed
	results   map[uint64]string      // by index, the data that was applied
	// committedIn holds, by index, the term in which the entry was first seen as committed. It was
	// committed in that term or earlier.
	committedIn map[uint64]uint64
}

// Observe checks a machine after a Take. up holds the machines of all running nodes.
func (s *Safety) Observe(m *Machine, up []*Machine) error {
	if s.leaders == nil {
		s.leaders = map[uint64]wire.NodeID{}
		s.committed = map[uint64]uint64{}
		s.results = map[uint64]string{}
		s.committedIn = map[uint64]uint64{}
	}
	status := m.Status()
	if status.Role == Observer {
		return nil
	}
	if status.Role == Leader {
		if other, ok := s.leaders[status.Term]; ok && other != m.self {
			return fmt.Errorf("consensus: %v and %v both lead in term %d", other, m.self, status.Term)
		}
		s.leaders[status.Term] = m.self
		if err := s.observeCompleteness(m, status); err != nil {
			return err
		}
		if err := observeDurability(m, status, up); err != nil {
			return err
		}
	}
	return s.observeCommitted(m, status)
}

func (s *Safety) observeCompleteness(m *Machine, status Status) error {
	for index := status.First; index <= s.highest; index++ {
		term, have := m.TermAt(index)
		if _, seen := s.committed[index]; !seen {
			continue // compacted before any node was seen to commit it
		}
		if s.committedIn[index] < status.Term && (!have || term != s.committed[index]) {
			return fmt.Errorf("consensus: %v leads in term %d with a log to %d and lacks entry %d, committed by term %d",
				m.self, status.Term, status.Last, index, s.committedIn[index])
		}
	}
	return nil
}

// observeDurability checks that a quorum of disks has the leader's commit index. A node that is
// down counts as having it. A configuration change takes effect when it is applied, so entries up
// to the last change are not checked.
func observeDurability(m *Machine, status Status, up []*Machine) error {
	if status.Commit < m.leaderFrom || m.leaderFrom == 0 || status.Commit <= m.confCommit {
		return nil
	}
	durable := func(id uint64) bool {
		return !slices.ContainsFunc(up, func(other *Machine) bool {
			return other.durable.id == id && other.durableTo < status.Commit
		})
	}
	if have, of, ok := m.group.quorum(durable); !ok {
		return fmt.Errorf("consensus: %v has committed index %d, which the disks of %d of %d voters lack",
			m.self, status.Commit, of-have, of)
	}
	return nil
}

// observeCommitted compares the machine's committed entries with those of all other machines.
func (s *Safety) observeCommitted(m *Machine, status Status) error {
	for index := max(status.First, 1); index <= status.Commit; index++ {
		term, ok := m.TermAt(index)
		if !ok {
			continue // raft has the entry, but the records do not yet
		}
		before, known := s.committed[index]
		switch {
		case !known:
			s.committed[index] = term
			s.committedIn[index] = status.Term
			s.highest = max(s.highest, index)
		case before != term:
			return fmt.Errorf("consensus: %v has committed entry %d of term %d, another node that of term %d",
				m.self, index, term, before)
		}
	}
	return nil
}

// Applied checks an entry that a state machine is applying against what other nodes applied at that
// index.
func (s *Safety) Applied(index uint64, data []byte) error {
	if s.results == nil {
		s.results = map[uint64]string{}
	}
	if before, ok := s.results[index]; ok && before != string(data) {
		return fmt.Errorf("consensus: %q and %q were applied at index %d", before, data, index)
	}
	s.results[index] = string(data)
	return nil
}
