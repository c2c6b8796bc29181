package migration

import (
	"time"

	"github.com/ember-cluster/ember/core/topology"
)

// Bring moves keys of an open slot to its target.
//
// Deprecated: Use MigrateKeys.
//
//go:fix inline
func (m *Machine) Bring(at Clock, openSlot topology.OpenSlot, keys [][]byte, timeout time.Duration, done func(error)) {
	m.MigrateKeys(at, openSlot, keys, timeout, done)
}
