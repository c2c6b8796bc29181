package logdriver

import (
	"fmt"

	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/step/marks"
)

func (m *Machine) assert(holds bool, invariant string, values ...uint64) {
	if !holds && m.Asserts {
		marks.FailAssertion(m, invariant, values)
	}
}

// assertState asserts what holds between any two calls.
func (m *Machine) assertState() {
	m.assert(m.released <= m.release, "only released records are removed")
	if m.failure == nil {
		m.assert(m.durable <= m.reported && m.reported <= m.last, "records are written, reported and synced in order")
		m.assert(m.wanted <= m.last, "a sync is wanted only for written records, not up to %d", m.wanted)
		m.assert(m.retryAt == step.Never && m.unwritten == 0, "a log that works has nothing to retry")
	}
}

// String describes the log's positions.
func (m *Machine) String() string {
	return fmt.Sprintf("log: record %d written, %d reported, %d durable, %d unsynced, released before %d, removed before %d, error %v",
		m.last, m.reported, m.durable, m.unsynced, m.release, m.released, m.failure)
}
