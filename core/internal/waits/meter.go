package waits

import (
	"slices"
	"strconv"
	"time"

	"github.com/ember-cluster/ember/core/internal/env"
	"github.com/ember-cluster/ember/core/membership"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/core/wire"
)

// Cause is what a client waits for.
type Cause uint8

// The causes. A wait for None is not recorded.
const (
	None Cause = iota
	Disk
	Replica
	Lease
	Migration
	Script
	Snapshot
	Eviction
	Pause
	Configuration
	Loop
	causes
)

var names = [causes]string{
	Disk: "disk", Replica: "replica", Lease: "lease", Migration: "migration", Script: "script", Snapshot: "snapshot",
	Eviction: "eviction", Pause: "pause", Configuration: "configuration", Loop: "loop",
}

// bounds are the upper bounds of the histogram's buckets.
var bounds = [...]time.Duration{
	250 * time.Microsecond, time.Millisecond, 5 * time.Millisecond, 25 * time.Millisecond, 100 * time.Millisecond,
	250 * time.Millisecond, time.Second, 5 * time.Second,
}

// histogram counts the waits of one cause. Its last bucket has no bound.
type histogram struct {
	buckets [len(bounds) + 1]uint64
	// total is in microseconds, because many clients wait at once and nanoseconds could overflow.
	total uint64
}

// replicaTotal is how many microseconds replies have waited for one replica.
type replicaTotal struct {
	id    wire.NodeID
	total uint64
}

// Meter holds the waits of a node's clients since the last Reset.
type Meter struct {
	byCause   [causes]histogram
	byReplica []replicaTotal

	// delaySince is core.Options.DelaySince.
	delaySince func(time.Duration) time.Duration
	at         *step.Current
	context    *command.Context
	settings   *settings.Settings
	cluster    *membership.Node
}

// New returns an empty meter.
func New(e *env.Env, delaySince func(time.Duration) time.Duration) Meter {
	return Meter{delaySince: delaySince, at: e.At, context: e.Context, settings: e.Settings, cluster: e.Cluster}
}

// Reset forgets all waits (CONFIG RESETSTAT).
func (m *Meter) Reset() {
	clear(m.byCause[:])
	m.byReplica = nil
}

// Record records a wait that has just ended.
func (m *Meter) Record(cause Cause, took time.Duration) {
	if cause == None {
		return
	}
	h, bucket := &m.byCause[cause], 0
	for bucket < len(bounds) && took > bounds[bucket] {
		bucket++
	}
	h.buckets[bucket]++
	h.total += uint64(took.Microseconds())
	if threshold := m.settings.LatencyThreshold; threshold > 0 && took.Milliseconds() >= threshold {
		m.context.Statistics.RecordLatency("wait-"+names[cause], m.at.Wall, took)
	}
}

// RecordReply records the wait of a parked reply for a replica, or for the node's disk if that is
// zero. Neither is charged for the time in which the node could not have seen their answer.
func (m *Meter) RecordReply(replica wire.NodeID, took time.Duration) {
	if m.delaySince != nil {
		if own := min(m.delaySince(m.at.Now-took), took); own > 0 {
			m.Record(Loop, own)
			took -= own
		}
	}
	if replica.IsZero() {
		m.Record(Disk, took)
		return
	}
	m.Record(Replica, took)
	at := m.find(replica)
	if at < 0 {
		own, _ := m.cluster.State().ShardOf(m.cluster.ID())
		m.byReplica = slices.DeleteFunc(m.byReplica, func(r replicaTotal) bool { return !slices.Contains(own.Members, r.id) })
		at = len(m.byReplica)
		m.byReplica = append(m.byReplica, replicaTotal{id: replica})
	}
	m.byReplica[at].total += uint64(took.Microseconds())
}

func (m *Meter) find(replica wire.NodeID) int {
	return slices.IndexFunc(m.byReplica, func(r replicaTotal) bool { return r.id == replica })
}

// Microseconds returns how long replies have waited for a member of the shard. For the node itself
// that is the wait for its disk.
func (m *Meter) Microseconds(member wire.NodeID) uint64 {
	if member == m.cluster.ID() {
		return m.byCause[Disk].total
	}
	if at := m.find(member); at >= 0 {
		return m.byReplica[at].total
	}
	return 0
}

// Append appends a field for each cause, or unless all is set only for those that have had a wait.
// le_N counts the waits of at most N microseconds.
func (m *Meter) Append(fields []command.Field, all bool) []command.Field {
	for cause := None + 1; cause < causes; cause++ {
		h := &m.byCause[cause]
		if !all && *h == (histogram{}) {
			continue
		}
		var count uint64
		buckets := make([]byte, 0, 256)
		for i, inBucket := range h.buckets {
			count += inBucket
			if i < len(bounds) {
				buckets = strconv.AppendInt(append(buckets, ",le_"...), bounds[i].Microseconds(), 10)
				buckets = strconv.AppendUint(append(buckets, '='), count, 10)
			}
		}
		value := "count=" + strconv.FormatUint(count, 10) + ",usec=" + strconv.FormatUint(h.total, 10) + string(buckets)
		fields = append(fields, command.Field{Name: "ember_wait_" + names[cause], Value: value})
	}
	return fields
}
