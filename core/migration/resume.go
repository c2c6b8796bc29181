package migration

import (
	"time"

	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/wire"
)

// An attempt goes on with what earlier ones have staged, which the target has in its log, and its replicas have too:
//
//	source                                                  target
//	itemResume ───────────────────────────────────────────► keeps its staging
//	compares ◄─────────── its keys, each with a digest ──── lists its staging
//	deletions of the keys that differ, then the pages ────► the staging is that of this attempt
//
// Neither side has to remember how far the last attempt came, so this is the same whichever of them has started again or was replaced, and whatever it has
// lost by that. See keyspace.ManifestCursor. The manifest is that of one start of the target: another one ends the attempt, as it ends any.

// listing is the target's end of the stream with its manifest.
type listing struct {
	// cursor is nil once all of the manifest is in the stream.
	cursor *keyspace.ManifestCursor
	flow
	pace step.Pace
}

// hearing is the source's end.
type hearing struct {
	inbound
	// told is how much of the stream the target knows to have come.
	told uint64
	// askAt is when to ask for the rest again if the cursor is starved until then, wait for how long the target is given.
	askAt, wait time.Duration
}

// resume begins the stream of an attempt that goes on with what the target has.
func (m *Machine) resume(e *export) {
	e.cursor = m.space.Resume(e.record.Slots)
	e.manifest = &hearing{askAt: m.at.Now + firstWait, wait: firstWait}
	e.out.begin(itemResume)
}

// list adds a page to the manifest if its time has come, and sends what the window has room for.
func (m *Machine) list(i *incoming) {
	l := i.manifest
	switch due := m.listDeadline(i); {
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
	for offset, data := range l.frames {
		frame := message{kind: messageManifest, name: i.record.Name, attempt: i.record.Attempt, offset: offset, data: data}
		m.letter = frame.append(m.letter[:0])
		m.node.Send(i.source, m.letter)
	}
}

// listDeadline returns when the next page of a manifest may be written.
func (m *Machine) listDeadline(i *incoming) time.Duration {
	l := i.manifest
	if l == nil || l.cursor == nil || len(l.out.bytes) >= window {
		return Never
	}
	return l.pace.Due(m.at.Commands)
}

// arrived takes what the source says of the manifest.
func (l *listing) arrived(receipt *message) {
	if l.out.received(receipt.offset) && receipt.flags&flagAgain != 0 {
		l.out.sent = 0
	}
}

// takeManifest takes some of the manifest, from some start of the target.
func (m *Machine) takeManifest(e *export, boot uint64, frame *message) error {
	h := e.manifest
	if h == nil || !m.isOfAttempt(e, boot) || !h.isNew(frame.offset, frame.data) {
		return nil
	}
	h.askAt, h.wait = m.at.Now+firstWait, firstWait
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
		m.restartAfresh(e, "What the target has cannot be read")
	}
	return err
}

// acknowledgeManifest makes room for more of the manifest unless enough waits for the cursor, and asks for what is overdue.
func (m *Machine) acknowledgeManifest(e *export) {
	h := e.manifest
	receipt := message{kind: messageReceipt, name: e.record.Name, attempt: e.record.Attempt, offset: h.received}
	switch {
	case e.cursor.Starved() && m.at.Now >= h.askAt:
		m.marks.Hit(marks.MigrationResent)
		receipt.flags, h.wait = flagAgain, min(2*h.wait, lastWait)
	case h.told == h.received || e.cursor.Uncompared() >= window:
		return
	}
	h.told, h.askAt = h.received, m.at.Now+h.wait
	m.node.Send(e.target, receipt.append(nil))
}

// restartAfresh gives an attempt up whose staging the next one is not to rely on. A target of a release that knows no manifests gets its keys by that, too.
func (m *Machine) restartAfresh(e *export, reason string) {
	e.afresh = true
	m.restart(e, reason)
}
