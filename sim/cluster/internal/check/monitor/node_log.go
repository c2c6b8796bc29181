package monitor

import (
	"bytes"
	"slices"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/topology"
)

// NodeLog is what a node would recover from its node log after a crash.
type NodeLog struct {
	// Memory is the state in the synced records.
	core.Memory
	// pending has the unsynced records, oldest first.
	pending []loggedRecord
	// kept has the synced records of this boot that the node has not released, oldest first.
	kept []loggedRecord
}

type loggedRecord struct {
	position uint64
	bytes    []byte
}

func (m *Monitor) watchNodeLog() {
	l := &m.NodeLog
	l.Memory = m.Recovered
	m.NodeLogRepaired.Subscribe(func(found core.Memory) { *l = NodeLog{Memory: found} })
	m.NodeLogWritten.Subscribe(func(effect *core.Effect) {
		l.pending = append(l.pending, loggedRecord{effect.Position, bytes.Clone(effect.Bytes)})
	})
	m.NodeLogSynced.Subscribe(func(position uint64) {
		if err := m.syncNodeLog(position); err != nil {
			m.Failf("log records", "wrote records that it could not recover from: %v", err)
		}
	})
}

// syncNodeLog adds the pending records up to position.
func (m *Monitor) syncNodeLog(position uint64) error {
	l := &m.NodeLog
	for len(l.pending) > 0 && l.pending[0].position <= position {
		if err := l.Add(l.pending[0].bytes); err != nil {
			return err
		}
		l.kept = append(l.kept, l.pending[0])
		l.pending = slices.Delete(l.pending, 0, 1)
		m.NodeRecordSynced.Emit(struct{}{})
	}
	_, err := l.State()
	return err
}

// Release forgets the records before position, and returns what a node would recover from the
// synced ones that remain. It returns nil if records of an earlier boot remain too.
func (l *NodeLog) Release(position uint64) (*core.Memory, error) {
	if len(l.kept) > 0 && position < l.kept[0].position {
		return nil, nil
	}
	l.kept = slices.DeleteFunc(l.kept, func(p loggedRecord) bool { return p.position < position })
	rest := &core.Memory{Pool: l.Pool}
	for _, record := range l.kept {
		if err := rest.Add(record.bytes); err != nil {
			return nil, err
		}
	}
	return rest, nil
}

// WasEntering reports whether a pending record up to position puts the node in the given cluster.
func (l *NodeLog) WasEntering(cluster topology.ClusterID, position uint64) bool {
	return slices.ContainsFunc(l.pending, func(p loggedRecord) bool {
		record, err := core.DecodeRecord(p.bytes)
		return err == nil && p.position <= position && record.State.Cluster == cluster
	})
}
