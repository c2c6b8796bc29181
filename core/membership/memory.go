package membership

import (
	"fmt"

	"github.com/ember-cluster/ember/core/consensus"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// Memory replays the durable records of a node log and shows what a node restarted from them would
// know. Checkers use it to compare a node's promises with its disk.
type Memory struct {
	// Pool decodes the configurations. It may be nil.
	Pool *topology.Pool

	// node is the last node record.
	node []byte
	// record is its decoded form, or nil until State is called.
	record *Record
	// groups holds the raft records by cluster.
	groups map[wire.ClusterID]*consensus.Memory
}

// Add adds the next record and copies what it keeps. It returns an error for an invalid record.
func (m *Memory) Add(record []byte) error {
	kind, err := recordKind(record)
	if err != nil {
		return err
	}
	if kind == recordKindNode {
		m.node = append(m.node[:0], record...)
		m.record = nil
		return nil
	}
	reader := wire.NewReader(record[2:])
	cluster := reader.ClusterID()
	if reader.Err() != nil {
		return fmt.Errorf("membership: log record: %w", reader.Err())
	}
	if m.groups[cluster] == nil {
		if m.groups == nil {
			m.groups = map[wire.ClusterID]*consensus.Memory{}
		}
		m.groups[cluster] = consensus.NewMemory(DefaultConsensus())
	}
	return m.groups[cluster].Add(reader.Bytes(reader.Len()))
}

// State returns the configuration in the last node record, or nil if there is none.
func (m *Memory) State() (*topology.State, error) {
	if m.node == nil {
		return nil, nil
	}
	if m.record == nil {
		record, err := decodeRecord(m.node, m.Pool)
		if err != nil {
			return nil, err
		}
		m.record = &record
	}
	return m.record.State, nil
}

// Group returns the raft state recorded for a cluster, or nil if there is none.
func (m *Memory) Group(cluster wire.ClusterID) *consensus.Memory { return m.groups[cluster] }

// DataLog returns what the last node record says about the data log.
func (m *Memory) DataLog() DataLogID {
	if state, err := m.State(); state == nil || err != nil {
		return DataLogID{}
	}
	return m.record.dataLog
}
