package durability

import (
	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/shard"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim/cluster/internal/check/monitor"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
)

// Invariant: the data log takes at most three times the data plus a constant. If the data take at
// most a third of the disk, the log stays within the disk, and the node refuses no write for lack
// of space.
//
// The manual's constant is far more than a run writes. The check therefore takes its parts from the
// run: auto-aof-rewrite-min-size, the segment size, and the most that has queued for the disk.
// That is an estimate, so the check applies only on pinned seeds.

// diskUse checks the space that one directory takes, across its boots.
type diskUse struct {
	// data is the most that the keys have taken, in memory or in a rewrite.
	data int64
	// paged is the size of the current rewrite's pages, and page that of the largest page.
	paged, page int64
	// unsynced has the other records that are not synced, and queued is their size.
	unsynced []sizedRecord
	queued   int64
	// mostQueued is the largest value of queued. burst is the most that the node had to take at
	// once: what a step appended, or on a replica what was queued.
	mostQueued, burst int64
	// step is the size of the current step's records, without pages.
	step int64
	// minSize is the largest auto-aof-rewrite-min-size so far.
	minSize int64
	// boots counts the boots, each of which may repeat some pages.
	boots int64
	// excused is set once the log has had to keep more than the promise covers, until a later
	// rewrite has released that. rewrite is the last record of such a rewrite, if one has begun.
	excused bool
	rewrite shard.Kind
}

type sizedRecord struct {
	position uint64
	size     int64
}

const (
	// frameSize is what the storage adds to a record, and again to a sync.
	frameSize = 32
	// preambleSize covers the records of a rewrite that are not keys.
	preambleSize = 1 << 10
)

func (u *diskUse) watch(m *monitor.Monitor) {
	u.boots++
	u.unsynced = nil // recovery has synced them, or the crash has lost them
	u.queued = 0
	m.DataLogWritten.Subscribe(u.add)
	m.DiskUsed.Subscribe(func(use facts.DiskUse) { u.check(m, use) })
}

func (u *diskUse) add(record *core.Effect) {
	size := int64(len(record.Bytes)) + frameSize
	kind := shard.Kind(record.Bytes[0])
	switch kind {
	case shard.KindRewriteBegin:
		u.paged = 0
		u.rewrite = shard.KindRewriteBegin
	case shard.Page:
		u.paged += size
		u.page = max(u.page, size)
	default:
		u.unsynced = append(u.unsynced, sizedRecord{record.Position, size + frameSize})
		u.queued += size + frameSize
		u.step += size
	}
	if kind == shard.KindRewriteEnd && u.rewrite == shard.KindRewriteBegin {
		u.rewrite = kind
	}
}

// update is called after each step.
func (u *diskUse) update(m *monitor.Monitor) {
	u.data = max(u.data, m.Space().Bytes()+preambleSize, u.paged+preambleSize)
	u.minSize = max(u.minSize, m.Settings.RewriteMinSize)
	u.mostQueued = max(u.mostQueued, u.queued)
	u.burst = max(u.burst, u.step)
	if m.IsReplica() {
		u.burst = max(u.burst, u.queued)
	}
	u.step = 0
	for len(u.unsynced) > 0 && u.unsynced[0].position <= m.Synced() {
		u.queued -= u.unsynced[0].size
		u.unsynced = u.unsynced[1:]
	}
	rewritesInTime := m.Settings.RewritePercentage > 0 && m.Settings.RewritePercentage <= 100 && m.Settings.DiskReserve
	interrupted := m.Driver.LogFailed(core.DataLog) || m.Outdated() || !m.KeepsData() || m.DiskDamaged()
	cannotResume := u.boots > 1 && m.State().Format() < topology.Format4
	inFullSync := m.Replication() != nil && m.Replication().Incomplete() && u.data > preambleSize
	startsOver := interrupted || cannotResume || inFullSync
	if !rewritesInTime || startsOver {
		u.excused = true
		u.rewrite = 0
	}
}

func (u *diskUse) check(m *monitor.Monitor, use facts.DiskUse) {
	u.update(m)
	if u.rewrite == shard.KindRewriteEnd && use.Used <= u.data+use.Segment && !use.AtReserve {
		u.excused = false
	}
	if u.excused {
		return
	}
	repeated := 2 * u.page * u.boots
	// The simulated disk takes more than its size. A real one would have refused the rest.
	stored := min(use.Used, use.Size)
	if bound := 3*u.data + u.minSize + use.Segment + 3*u.mostQueued + repeated; stored > bound {
		m.Failf("disk bound", "has a data log of %d bytes for at most %d bytes of data, which exceeds the bound of %d",
			use.Used, u.data, bound)
	}
	// The reserve's margin, an eighth of the disk, must cover what the node cannot slow down.
	fits := 3*u.data <= use.Size && u.burst+repeated <= use.Size/16 && use.Segment <= use.Size/64
	if fits && (use.AtReserve || use.Used > use.Size) {
		m.Failf("full disk", "has used %d of its disk's %d bytes for at most %d bytes of data, and is at its reserve: %t",
			use.Used, use.Size, u.data, use.AtReserve)
	}
}
