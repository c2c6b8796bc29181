package engine

import (
	"context"

	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/storage"
)

// recentBytes bounds the applied entries that a restart keeps in memory. The logs of a shard's
// members end at different entries, and those let them go on without leaving the in-sync set.
const recentBytes = 4 << 20

func (l *dataLog) hasSnapshot() bool { return l.index.base.first != 0 }

// load passes the state of an open log to take, and keeps the last entries for resume.
func (l *dataLog) load(ctx context.Context, take func(record) error) error {
	host := l.local.host
	began := host.Now()
	replay := newReplay(l.index.base, take)
	replay.apply = func(entry *logRecord) error {
		l.recovered.addApplied(entry)
		return replay.takeEntry(entry.data)
	}
	if _, err := storage.ReadLog(host.Disk(), storage.LogOptions{Name: dataLogName, Recover: replay.reader(ctx)}); err != nil {
		return err
	}
	l.recovered.finish(&replay.history)
	l.local.logger.Info("the member has loaded its data log", "bytes", l.index.size-l.index.base.offset, "took", host.Now()-began)
	return nil
}

// resume gives a starting machine the entries that load has found, if they are of its shard.
func (l *dataLog) resume(start *replication.Start, shard topology.ShardID) (isSameShard bool) {
	recovered := l.recovered
	l.recovered = recoveredEntries{}
	if l.index.header.shard != shard {
		return false
	}
	start.Applied, start.Base, start.Log = recovered.applied, recovered.base, recovered.entries
	l.synced.end = recovered.end
	return true
}

// adopt logs that a restored state belongs to the member's shard, with new labels.
func (l *dataLog) adopt(labels record) {
	l.append(logRecord{kind: headerKind, header: l.currentHeader(), data: labels.append(nil)})
}

// recoveredEntries is the end of the shard's history that a replay has found.
type recoveredEntries struct {
	// base is the position before entries, applied that of the state, and end that after the last entry.
	base, applied, end replication.Position
	entries            []replication.Entry
	// size is that of the applied entries.
	size int
}

func (e *recoveredEntries) add(entry *logRecord) {
	if len(e.entries) == 0 {
		e.base = entry.after
	}
	e.entries = append(e.entries, replication.Entry{Position: entry.at, Data: entry.data})
}

// addApplied keeps up to recentBytes, and no entry that was not replicated.
func (e *recoveredEntries) addApplied(entry *logRecord) {
	e.add(entry)
	e.size += len(entry.data)
	for len(e.entries) > 0 && (e.size > recentBytes || entry.at.Epoch == 0) {
		e.size -= len(e.entries[0].Data)
		e.base, e.entries = e.entries[0].Position, e.entries[1:]
	}
}

func (e *recoveredEntries) finish(h *history) {
	e.applied, e.end = h.applied, h.applied
	for i := range h.pending {
		e.add(&h.pending[i])
		e.end = h.pending[i].at
	}
}
