package migration

import (
	"time"

	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/wire"
)

// An attempt reuses the keys that earlier ones staged, which are in the target's data log and on
// its replicas:
//
//	source                                             target
//	itemResume ──────────────────────────────────────► keeps its staged keys
//	compares ◄────── manifest: keys and digests ────── lists them
//	deletes the keys that differ, then sends pages ──► has this attempt's keys
//
// Neither side has to remember how far the last attempt got, so this works whichever node restarted
// or failed over, and whatever it lost. See keyspace.ManifestCursor. A manifest is valid for one
// boot of the target, because a restart of the target ends any attempt.

// manifestSender is the target's side of the manifest stream.
type manifestSender struct {
	// cursor is nil once the whole manifest is in the stream.
	cursor *keyspace.ManifestCursor
	flow
	pace step.Pace
}

// manifestReceiver is the source's side of the manifest stream.
type manifestReceiver struct {
	inbound
	// acked is the stream offset acknowledged to the target.
	acked uint64
	// askAt is when to request retransmission if the cursor is still starved, and wait is the
	// current timeout. It never shrinks, because on a slow link each request that comes too early
	// costs a window of copies.
	askAt, wait time.Duration
}

// resume begins an attempt that reuses the target's staged keys.
func (m *Machine) resume(e *export) {
	e.cursor = m.space.Resume(e.record.Slots)
	e.manifest = &manifestReceiver{askAt: m.at.Now + firstWait, wait: firstWait}
	e.out.begin(itemResume)
}

// sendManifest adds a page to the manifest if one is due, and sends what fits into the window.
func (m *Machine) sendManifest(i *incoming) {
	l := i.manifest
	switch due := m.manifestDeadline(i); {
	case due == Never:
		l.pace.Hold()
	case due <= m.at.Now:
		l.pace.Made(m.at.Now, due, m.at.Commands)
		l.out.begin(itemManifest)
		l.out.bytes = l.cursor.Page(l.out.bytes, m.pageSize())
		if l.cursor.Done() {
			l.cursor = nil
			l.out.begin(itemPagesEnd)
		}
		l.out.end()
	}
	for offset, data := range l.frames(m.space.Scale()) {
		frame := message{
			kind: messageManifest, name: i.record.Name, attempt: i.record.Attempt, offset: offset, data: data,
		}
		m.sendBuffer = frame.append(m.sendBuffer[:0])
		m.node.Send(i.source, m.sendBuffer)
	}
}

// manifestDeadline returns when the next page of a manifest may be written.
func (m *Machine) manifestDeadline(i *incoming) time.Duration {
	l := i.manifest
	if l == nil || l.cursor == nil || len(l.out.bytes) >= window {
		return Never
	}
	return l.pace.Due(m.at.Commands)
}

// arrived processes the source's acknowledgement.
func (l *manifestSender) arrived(ack *message) {
	if l.out.received(ack.offset) && ack.flags&flagAgain != 0 {
		l.out.sent = 0
	}
}

// takeManifest processes a part of the manifest from the given boot of the target.
func (m *Machine) takeManifest(e *export, boot uint64, frame *message) error {
	h := e.manifest
	if h == nil || !m.isOfAttempt(e, boot) || frame.offset > h.received {
		return nil
	}
	h.askAt = m.at.Now + h.wait // also for a copy, after which the next bytes are queued
	err := h.take(frame.offset, frame.data, func(kind byte, body []byte) error {
		switch kind {
		case itemManifest:
			return e.cursor.Compare(body)
		case itemPagesEnd:
			e.cursor.EndManifest()
			return nil
		}
		return &wire.Error{Kind: wire.Malformed}
	})
	if err != nil {
		m.restartAfresh(e, "The target's list of keys is malformed")
	}
	return err
}

// acknowledgeManifest acknowledges the manifest unless the cursor has enough left to compare, and
// requests retransmission of what is overdue.
func (m *Machine) acknowledgeManifest(e *export) {
	h := e.manifest
	ack := message{kind: messageManifestAck, name: e.record.Name, attempt: e.record.Attempt, offset: h.received}
	switch {
	case e.cursor.Starved() && m.at.Now >= h.askAt:
		m.marks.Hit(marks.MigrationResent)
		ack.flags = flagAgain
		h.wait = min(2*h.wait, lastWait)
	case h.acked == h.received || e.cursor.Uncompared() >= window:
		return
	}
	h.acked = h.received
	h.askAt = m.at.Now + h.wait
	m.node.Send(e.target, ack.append(nil))
}

// restartAfresh aborts an attempt and makes the next one copy everything. That also covers a target
// of a release that does not support manifests.
func (m *Machine) restartAfresh(e *export, reason string) {
	e.afresh = true
	m.restart(e, reason)
}
