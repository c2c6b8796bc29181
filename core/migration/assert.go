package migration

import (
	"fmt"
	"slices"

	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/topology"
)

// This file asserts what must be true when a phase begins or keys are sent, and what holds after
// Follow and Advance. Check compares the machine with the configuration.

// asserts reports whether assertions run; see package marks.
func (m *Machine) asserts() bool { return m.marks != nil }

func (m *Machine) assert(holds bool, invariant string, values ...uint64) {
	if !holds && m.asserts() {
		marks.FailAssertion(summary{m}, invariant, values)
	}
}

// summary describes a machine in the message of an assertion.
type summary struct{ machine *Machine }

func (s summary) String() string {
	m := s.machine
	return fmt.Sprintf("migration in boot %d, version %d: %d exports, %d imports, %d transfers, %d arrivals, data log %+v",
		m.boot, m.state.Version, len(m.exports), len(m.imports), len(m.transfers), len(m.arrivals), m.node.Logged())
}

// isRegistered reports whether the configuration records this boot, which fences off earlier ones.
func (m *Machine) isRegistered() bool {
	self, _ := m.state.Node(m.self)
	return self.Boot == m.boot
}

// assertExportPhase asserts that an export may enter a phase.
func (m *Machine) assertExportPhase(e *export, to exportPhase) {
	switch to {
	case exportCopying:
		m.assert(e.record.SourceBoot == m.boot && !m.node.Loading(), "only the boot that began an attempt copies, once it has its keys")
		m.assert(!e.frozen && e.cursor == nil && e.flags == 0, "an attempt begins with nothing of the one before")
	case exportFollowing:
		m.assert(e.cursor.Done() && e.manifest == nil, "the pages end when all keys are copied")
	case exportSealed:
		m.assert(e.flags&flagDurable != 0 && e.targetBoot > 0, "the slots are frozen only once the target has synced all pages")
		m.assert(!m.Unusable.Overlaps(e.record.Slots), "the source gives away only the copy that the configuration lists")
	case exportCommitting:
		m.assert(e.flags&flagReady != 0 && e.targetBoot > 0, "the commit is proposed for a ready target")
	}
}

// assertImportPhase asserts that an import may enter a phase.
func (m *Machine) assertImportPhase(i *incoming, to importPhase) {
	m.assert(to != importCopying || m.isRegistered(), "staged keys change only once no earlier boot's attempt can commit")
	m.assert(to != importCopying || !i.failed, "a failed attempt stages nothing")
	isDurable := m.node.Logged().Durable >= max(i.pages, i.seal)
	m.assert(to != importReady || (isDurable && !i.failed), "the target is ready only with equal keys that are durable up to %d", i.seal)
}

// assertKeysSent asserts that a transfer may send a message.
func (m *Machine) assertKeysSent(t *transfer, data []byte) {
	m.assert(!m.awaitsFence(t) && !t.isTaken(), "transfer %d sends only after its fence, and until it is taken", t.number)
	m.assert(t.to == m.receiverOf(t).ID, "transfer %d goes to the primary at the other end", t.number)
	if len(data) > 0 {
		m.assert(t.phase != transferProbing && t.copied, "transfer %d sends keys only to a node that has answered", t.number)
		m.assert(t.kind == purging || t.hiddenExpired, "transfer %d sends nothing that was shown as expired", t.number)
	}
}

// assertArrival asserts that the node may begin to take a transfer.
func (m *Machine) assertArrival(a *arrival) {
	slot := uint64(a.openSlot.Slot)
	m.assert(m.isOpen(a.openSlot, a.kind == returning), "keys arrive only at this node's end of the open slot %d", slot)
	m.assert(m.senderOf(a).ID == a.from && m.senderOf(a).Boot <= a.boot, "the keys of slot %d come from the other end's primary", slot)
	m.assert(m.isRegistered() && !m.node.Loading(), "keys arrive only once the node has started")
	m.assert(!m.Unusable.Contains(a.openSlot.Slot), "keys join only the copy of slot %d that the configuration lists", slot)
	m.assert(a.kind != returning || !m.sends(a.openSlot.Slot), "no keys leave slot %d when its keys begin to return", slot)
}

// assertFollowed asserts that the machine remembers nothing about a slot that is no longer open here.
func (m *Machine) assertFollowed() {
	isOpen := func(openSlot topology.OpenSlot, source bool) {
		m.assert(m.isOpen(openSlot, source), "slot %d, opened in version %d, is still open here", uint64(openSlot.Slot), openSlot.Version)
	}
	for _, s := range m.sources {
		isOpen(s.openSlot, true)
	}
	for _, t := range m.targets {
		isOpen(t.openSlot, false)
	}
	for _, w := range m.withheld {
		isOpen(w.openSlot, false)
	}
	for _, a := range m.arrivals {
		m.assert(!a.abandoned || m.ScriptSuspended, "arrival %d outlives its sender only during a script", a.number)
	}
	for _, e := range m.exports {
		served := e.record.Slots.Subtract(m.Frozen)
		mayCommit := e.frozen || (e.record.SourceBoot != m.boot && !m.isRegistered())
		m.assert(!mayCommit || served.Empty(), "the slots wait for as long as attempt %d may commit", e.record.Attempt)
	}
}

// assertAdvanced asserts the invariants of the fields, and that nothing waits for what has happened.
// durable is the position from before Advance. A node without a data log counts a record as durable
// once it is sealed, which a mutation of Advance itself can cause.
func (m *Machine) assertAdvanced(durable uint64) {
	m.assert(!m.Applying && len(m.pinned) <= len(m.held), "only keys on which commands wait are pinned")
	m.assert(len(m.early) == 0 || m.early[0].version > m.state.Version, "a message waits only for its configuration")
	for _, r := range m.removals {
		m.assert(r.position > durable && m.leaving.Contains(r.slot), "misses wait only in a leaving slot, for record %d", r.position)
	}
	for i := range m.owed {
		m.assert(m.owed[i].position > durable, "a lookup reply waits only until record %d is durable", m.owed[i].position)
	}
	for _, e := range m.exports {
		m.assertExport(e)
	}
	for _, i := range m.imports {
		m.assert(i.acked == i.received || (i.acked < i.received && m.Congested),
			"all %d bytes are acknowledged unless the disk lags", i.received)
		m.assert(i.failed == (i.flags == flagFailed) && (i.failed || !i.full), "the source knows whether the import has failed")
		m.assert(i.manifest == nil || i.phase == importCopying, "the manifest is sent only until the pages end")
	}
	for _, t := range m.transfers {
		m.assertTransfer(t, durable)
	}
	for _, a := range m.arrivals {
		m.assert(a.holding == a.mustHold(), "commands wait exactly for the keys of arrival %d that are not served yet", a.number)
		m.assert(a.phase != arrivalSyncing || a.end > durable, "arrival %d is taken as soon as record %d is durable", a.number, a.end)
		isDeclined := slices.ContainsFunc(m.declined, func(d declined) bool { return d.from == a.from && d.answer.number == a.number })
		m.assert(!isDeclined, "transfer %d is not both accepted and declined", a.number)
	}
}

func (m *Machine) assertExport(e *export) {
	m.assert(e.phase != exportEnding || e.job.result != "", "an export that ends has a result")
	m.assert(e.manifest == nil || e.phase == exportCopying, "the manifest is compared only until the pages end")
	if !e.isRunning() {
		m.assert(e.cursor == nil && len(e.out.bytes) == 0, "an export copies only during an attempt")
		return
	}
	m.assertFlow(&e.flow)
	// An export that advances later in the step may expire keys. Those deletions go out in the next.
	if e.phase != exportCommitting && !e.out.writing {
		m.assert(len(e.out.bytes) == 0 || e.resendAt > m.at.Now, "unacknowledged bytes will be sent again")
	}
}

func (m *Machine) assertTransfer(t *transfer, durable uint64) {
	m.assertFlow(&t.flow)
	m.assert(t.number <= m.lastTransfer, "transfer %d has a number of this boot", t.number)
	m.assert(t.phase != transferProbing || len(t.out.bytes) == 0, "transfer %d has no keys in its stream while it probes", t.number)
	m.assert(t.phase != transferSent || !t.out.writing, "the stream of transfer %d ends with a whole item", t.number)
	m.assert(!m.awaitsFence(t) || !t.copied, "a purge that waits for its fence has sent nothing")
	m.assert(!t.isTaken() || t.done == nil, "the caller knows that transfer %d is taken", t.number)
	if t.kind == purging && !t.isBarrier() {
		m.assert(m.sourceOf(t.openSlot.Slot).suspects.keys != nil, "the keys of purge %d are suspects", t.number)
	}
	if t.phase == transferDeleted {
		m.assert(t.deletion > durable, "commands wait only until the deletion, record %d, is durable", t.deletion)
		for _, key := range t.keys {
			_, here := m.space.Peek(t.openSlot.Slot, []byte(key))
			m.assert(!here, "the source has deleted the keys that transfer %d has moved", t.number)
		}
	}
}

func (m *Machine) assertFlow(f *flow) {
	m.assert(f.out.sent <= len(f.out.bytes), "the %d bytes in flight are still buffered", uint64(f.out.sent))
	m.assert(firstWait <= f.wait && f.wait <= lastWait, "the retransmission timeout is within its bounds")
}
