package eviction

import (
	"math"
	"strconv"

	"github.com/ember-cluster/ember/core/internal/clients"
	"github.com/ember-cluster/ember/core/internal/env"
	"github.com/ember-cluster/ember/core/migration"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/store/settings"
)

// Host deletes keys for the limiter.
type Host interface {
	// ExpireOne deletes a key that seems to have expired, and reports whether there was one.
	ExpireOne() bool
	// Evict applies the deletion of an evicted key.
	Evict(*keyspace.Mutation)
	// SnapshotBehind reports whether eviction must wait, because a snapshot has no room to keep the
	// evicted keys.
	SnapshotBehind() bool
}

// Limiter owns the memory limit and the accounting against it.
type Limiter struct {
	// Limit is the smaller of maxmemory and Options.MemoryLimit, or 0 if neither is set.
	Limit int64
	// peak is the highest usage that has been computed.
	peak int64
	// EvictionPending is set when eviction must continue without a command that triggers it.
	EvictionPending bool
	// Behind is set while writes wait, because they have added memory faster than eviction has
	// freed it. EvictDown sets it, and only CaughtUp clears it.
	Behind bool
	// CatchUps counts how often Behind has been cleared.
	CatchUps uint64
	// lowest is the least usage since eviction became pending, or 0.
	lowest int64
	// warned is set from a warning about the data until they are well within the limit.
	warned bool
	// deletion is the mutation that evict applies. A local variable would be allocated per key.
	deletion keyspace.Mutation

	host      Host
	ceiling   int64
	system    uint64
	clients   *clients.Table
	migration *migration.Machine
	at        *step.Current
	settings  *settings.Settings
	space     *keyspace.Space
	counters  *env.Counters
}

// New returns a limiter. ceiling and system are as in SetCeiling.
func New(e *env.Env, host Host, table *clients.Table, m *migration.Machine, ceiling int64, system uint64) Limiter {
	return Limiter{
		host: host, ceiling: ceiling, system: system, clients: table, migration: m,
		at: e.At, settings: e.Settings, space: e.Space, counters: e.Counters,
	}
}

// SettingsChanged applies a change of maxmemory.
func (m *Limiter) SettingsChanged() {
	m.Limit = m.settings.MaxMemory
	if m.ceiling > 0 && (m.Limit == 0 || m.ceiling < m.Limit) {
		m.Limit = m.ceiling
	}
	m.EvictionPending = m.Limit > 0 || m.Behind
}

// SetCeiling replaces the limit that the driver has derived from its container, and the memory of
// that container or else of the machine.
func (m *Limiter) SetCeiling(ceiling int64, system uint64) {
	m.system = system
	m.ceiling = ceiling
	m.SettingsChanged()
}

// Container returns the memory of the container, or 0 if there is none or its size is unknown.
func (m *Limiter) Container() int64 {
	if m.ceiling == 0 {
		return 0
	}
	return int64(min(m.system, math.MaxInt64))
}

// Evictable returns the number of keys that maxmemory-policy allows the node to evict.
func (m *Limiter) Evictable() int {
	switch m.settings.Eviction.Policy {
	case keyspace.NoEviction:
		return 0
	case keyspace.AllKeysLRU, keyspace.AllKeysLFU, keyspace.AllKeysLRM, keyspace.AllKeysRandom:
		return m.space.Len()
	}
	return m.space.Expiring()
}

// Peak records a usage that was measured, and returns the highest so far.
func (m *Limiter) Peak(used int64) int64 {
	m.peak = max(m.peak, used)
	return m.peak
}

const (
	// KeysPerTenacity is how many keys one command may evict per point of
	// maxmemory-eviction-tenacity. The default of 160 keys takes a few hundred microseconds.
	KeysPerTenacity   = 16
	unboundedTenacity = 100
)

// Used returns the bytes that count toward maxmemory: data and client memory. It is computed from
// the node's state and not measured, because decisions must be deterministic.
func (m *Limiter) Used() int64 {
	used := m.space.Memory().Used() + int64(m.clients.Memory())
	m.peak = max(m.peak, used)
	return used
}

// emptyNode is less than an empty node uses. A lower limit refuses every write, as maxmemory 1 does
// in Redis.
const emptyNode = 64

// Exceeded reports whether the node uses more memory than its limit.
func (m *Limiter) Exceeded() bool {
	return m.Limit > 0 && (m.Limit < emptyNode || m.Used() > m.Limit)
}

// Full reports whether the node exceeds its limit, has nothing to evict, and cannot get within the
// limit by freeing the memory of deleted keys.
func (m *Limiter) Full() bool {
	freeingMayHelp := m.space.Working() && m.space.Bytes() <= m.Limit
	if !m.Exceeded() || freeingMayHelp {
		return false
	}
	_, _, evictable := m.space.Victim()
	return !evictable
}

// ForSnapshots implements export.Budget. Snapshots may use what the data leave of the ceiling, and
// an eighth more, so that a full cache can be backed up.
func (m *Limiter) ForSnapshots() (allowance, limit int64) {
	if m.ceiling == 0 {
		return math.MaxInt64, math.MaxInt64
	}
	free := max(min(m.ceiling, math.MaxInt64/2)-m.Used(), 0)
	return free + m.ceiling/8, free + m.ceiling/4
}

// WarnIfDataExceed logs that the data exceed the limit. It is for data that no command has checked
// against it: those that were loaded, and those of a replica.
func (m *Limiter) WarnIfDataExceed() {
	switch used := m.space.Memory().Used(); {
	case m.Limit == 0 || used < m.Limit-m.Limit/8:
		m.warned = false
	case used > m.Limit && !m.warned:
		m.warned = true
		m.at.Log(step.LogEvent{Event: step.DataExceedMemory, Details: []step.LogField{
			{Name: "used", Value: strconv.FormatInt(used, 10)}, {Name: "limit", Value: strconv.FormatInt(m.Limit, 10)},
		}})
	}
}

// victimDraws is how often victim draws before it settles for a key of a migration.
const victimDraws = 64

// victim returns the next key to evict. It avoids the keys that a migration has brought so far,
// because evicting one fails the migration.
func (m *Limiter) victim() (slot slots.Slot, key []byte, found bool) {
	for range victimDraws {
		slot, key, found = m.space.Victim()
		if !found || !m.migration.Needs(slot, key) {
			break
		}
	}
	return slot, key, found
}

// EvictDown evicts keys until the node is within its limit or has done one command's share. It
// returns false if there is no key to evict.
func (m *Limiter) EvictDown() bool {
	tenacity := m.settings.EvictionTenacity
	for done := int64(0); done <= tenacity*KeysPerTenacity || tenacity == unboundedTenacity; done++ {
		if !m.Exceeded() {
			return true
		}
		if m.space.Working() { // free the memory of deleted keys before evicting live ones
			m.space.Work()
			continue
		}
		if m.host.SnapshotBehind() {
			break
		}
		if m.host.ExpireOne() { // then expired keys
			continue
		}
		slot, key, ok := m.victim()
		if !ok {
			return false
		}
		m.evict(slot, key)
	}
	m.EvictionPending = true
	used := m.Used()
	if m.lowest == 0 || used < m.lowest {
		m.lowest = used
	}
	m.Behind = m.Behind || used > m.lowest+m.Limit/growthDivisor
	return true
}

// While eviction is pending, usage may grow by 1/growthDivisor of the limit before writes wait.
// They wait for growth and not for the excess, so that lowering maxmemory does not stop them.
const growthDivisor = 64

// CaughtUp is called after each piece of pending eviction. It reports whether it has cleared
// Behind.
func (m *Limiter) CaughtUp() bool {
	if !m.EvictionPending {
		m.lowest = 0
	}
	if !m.Behind || (m.EvictionPending && m.Used() > m.lowest) {
		return false
	}
	m.Behind = false
	m.CatchUps++
	return true
}

// evict deletes a key. It copies the key first, because the deletion frees the key's memory.
func (m *Limiter) evict(slot slots.Slot, key []byte) {
	m.deletion = keyspace.Mutation{Kind: keyspace.Delete, Slot: slot, Key: m.at.CopyToArena(key)}
	if m.space.Hides(slot) {
		m.migration.Evicting(slot)
	}
	m.host.Evict(&m.deletion)
	m.counters.EvictedKeys++
}
