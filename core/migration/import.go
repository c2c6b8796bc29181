package migration

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// incoming is the target's state of an atomic migration. Keys are staged directly in the keyspace,
// in slots that the node does not own yet. If the migration fails, the node drops that copy.
type incoming struct {
	job    *Job
	record topology.Migration
	phase  importPhase
	source wire.NodeID
	inbound
	staged stagedKey
	// acked is the stream offset acknowledged to the source.
	acked uint64
	hints hintSender
	// manifest lists the previously staged keys in a resumed attempt, until all pages have arrived.
	manifest *manifestSender
	// flags are the flags last sent to the source.
	flags byte
	// failed is set if the attempt cannot continue here. The phase stays, because a ready one may
	// still commit.
	failed bool
	// full is set if the attempt has failed because the keys do not fit into memory.
	full bool
	// pages and seal are the data log's positions after the last page and after the seal.
	pages, seal uint64
	// flushed is set once FLUSHALL has cancelled the migration. It outlives the attempt.
	flushed bool
	// proposing and proposeAt are as in export.
	proposing bool
	proposeAt time.Duration
}

// importPhase is the progress of one attempt. The phases are in order, and each attempt starts over.
type importPhase uint8

const (
	importWaiting   importPhase = iota // no item has arrived; keeps the keys of earlier attempts
	importCopying                      // stages the pages
	importFollowing                    // has all pages, and applies forwarded mutations
	importSealed                       // has compared the digest
	importReady                        // everything up to the seal is on disk, also at the in-sync replicas
)

var importTransitions = transitions[importPhase]{
	importWaiting:   {importCopying},
	importCopying:   {importFollowing},
	importFollowing: {importSealed},
	importSealed:    {importReady},
}

// importStates are the phases as operators see them.
var importStates = [...]string{
	importWaiting:   "receiving-snapshot",
	importCopying:   "receiving-snapshot",
	importFollowing: "waiting-for-paused",
	importSealed:    "failover-requested",
	importReady:     "failover-requested",
}

// setImportPhase changes an import's phase, and shows it to operators.
func (m *Machine) setImportPhase(i *incoming, to importPhase) {
	if m.asserts() {
		m.assertImportPhase(i, to)
	}
	if importStates[to] != importStates[i.phase] {
		m.updateJob(i.job, importStates[to], "")
	}
	i.phase = importTransitions.move(i.phase, to)
}

// updateImports matches the imports to the configuration's migrations, which are sorted by name.
func (m *Machine) updateImports(records []topology.Migration) {
	for _, i := range slices.Clone(m.imports) {
		if !slices.ContainsFunc(records, func(r topology.Migration) bool { return r.Name == i.record.Name }) {
			m.importEnded(i)
		}
	}
	for at, record := range records {
		i := m.importNamed(record.Name)
		if i == nil {
			i = &incoming{job: m.jobOf(&record, true)}
			m.imports = slices.Insert(m.imports, at, i)
		}
		if i.record.Attempt != record.Attempt {
			source, _ := m.state.Shard(record.Source)
			*i = incoming{
				job: i.job, source: source.Primary, failed: i.flushed, flushed: i.flushed, proposing: i.proposing,
			}
			if !i.flushed {
				m.updateJob(i.job, importStates[i.phase], "")
			}
		}
		i.record = record
	}
}

func (m *Machine) importEnded(i *incoming) {
	switch {
	case Committed(m.state, &i.record):
		m.finishJob(i.job, jobSucceeded, "")
	case i.full:
		m.finishJob(i.job, jobFailed, reasonOutOfMemory)
	case i.job.result != jobCancelled:
		m.finishJob(i.job, jobFailed, "The source has aborted the migration")
	}
	m.imports = slices.DeleteFunc(m.imports, func(other *incoming) bool { return other == i })
}

// take processes a message of the stream. It ignores all messages until the configuration records
// this boot, because an earlier boot may have reported that it is ready. That attempt can commit
// until then, so the staged keys must not change. The source repeats the message.
func (m *Machine) take(i *incoming, data *message) error {
	if self, _ := m.state.Node(m.self); self.Boot != m.boot {
		return nil
	}
	i.failed = i.failed || m.Unusable.Overlaps(i.record.Slots)
	if !i.failed {
		sealed := i.phase >= importSealed
		if err := i.take(data.offset, data.data, func(kind byte, body []byte) error {
			return m.takeItem(i, kind, body)
		}); err != nil {
			i.failed = true
			m.sendState(i)
			return err
		}
		if !sealed { // otherwise the source may be committing already
			m.checkMemory(i)
		}
	}
	m.sendState(i)
	return nil
}

// clear deletes the staged keys.
func (m *Machine) clear(i *incoming) {
	left := i.record.Slots.Intersect(m.space.Occupied())
	for slot, ok := left.Next(0); ok; slot, ok = left.Next(slot + 1) {
		m.node.Apply(&keyspace.Mutation{Kind: keyspace.FlushSlot, Slot: slot})
	}
}

func (m *Machine) takeItem(i *incoming, kind byte, body []byte) error {
	if i.staged.lost { // in an earlier item of the same message
		return nil
	}
	if i.phase == importWaiting {
		m.setImportPhase(i, importCopying)
		if kind == itemResume {
			i.manifest = &manifestSender{cursor: m.space.Manifest(i.record.Slots), pace: step.Pace{Pause: pagePause}}
			return nil
		}
		m.clear(i)
	}
	switch {
	case kind == itemMutations:
		return m.applyMutations(i, body)
	case kind == itemPagesEnd && i.phase == importCopying:
		i.manifest = nil
		i.pages = m.node.Secure()
		m.setImportPhase(i, importFollowing)
		return nil
	case kind == itemSeal && i.phase == importFollowing:
		said, err := decodeDigest(body)
		if err != nil {
			return err
		}
		i.seal = m.node.Secure()
		i.failed = said != m.digestBefore(i.record.Slots, said.past)
		m.marks.HitIf(i.failed, marks.MigrationDiffers)
		m.setImportPhase(i, importSealed)
		return nil
	}
	return &wire.Error{Kind: wire.Malformed}
}

// applyMutations applies the mutations of an item, or none of them if one is malformed or for
// another slot.
func (m *Machine) applyMutations(i *incoming, body []byte) error {
	mutations, err := m.decodeMutations(body, func(e *keyspace.Mutation) bool {
		return e.Kind == keyspace.FlushAll || (i.record.Slots.Contains(e.Slot) &&
			(!e.Kind.IsMetadata() || e.Kind == keyspace.Stage))
	})
	defer func() { clear(mutations) }()
	if err != nil {
		return err
	}
	for at := range mutations {
		if mutations[at].Kind == keyspace.FlushAll {
			m.clear(i)
			continue
		}
		m.space.ExpectRun(mutations, at)
		m.applyReceived(&i.staged, &mutations[at])
	}
	i.failed = i.failed || i.staged.lost
	return nil
}

// decodeMutations decodes the mutations of an item, all of which must satisfy expected. The caller
// clears the result.
func (m *Machine) decodeMutations(body []byte, expected func(*keyspace.Mutation) bool) ([]keyspace.Mutation, error) {
	mutations := m.decoded[:0]
	for len(body) > 0 {
		mutation, size, err := keyspace.DecodeMutation(body)
		if err != nil {
			return mutations, err
		}
		// Checked in place, because a pointer to the variable would allocate.
		mutations = append(mutations, mutation)
		if !expected(&mutations[len(mutations)-1]) {
			return mutations, &wire.Error{Kind: wire.Malformed}
		}
		body = body[size:]
	}
	m.decoded = mutations
	return mutations, nil
}

// sendState reports this node's progress to the source.
func (m *Machine) sendState(i *incoming) {
	m.hintBeforeAnswer(i)
	i.flags = m.flagsOf(i)
	if !m.Congested {
		i.acked = i.received
	}
	state := message{
		kind: messageState, name: i.record.Name, attempt: i.record.Attempt, offset: i.acked, flags: i.flags,
	}
	if i.full {
		state.offset = outOfMemory
	}
	m.node.Send(i.source, state.append(nil))
}

func (m *Machine) flagsOf(i *incoming) (flags byte) {
	logged := m.node.Logged()
	if i.failed {
		return flagFailed
	}
	if i.phase >= importFollowing && logged.Durable >= i.pages {
		flags |= flagDurable
	}
	if flags != 0 && i.phase >= importSealed && logged.Durable >= i.seal {
		flags |= flagReady
	}
	if flags&flagReady != 0 && i.phase == importSealed {
		m.setImportPhase(i, importReady)
	}
	return flags
}

// advanceImport reports newly durable data to the source, and ends a cancelled migration.
func (m *Machine) advanceImport(i *incoming) {
	if i.manifest != nil {
		m.sendManifest(i)
	}
	if m.flagsOf(i) != i.flags || (!m.Congested && i.acked < i.received) {
		m.sendState(i)
	}
	m.hintIfCaughtUp(i)
	if !i.flushed || i.proposing || m.at.Now < i.proposeAt {
		return
	}
	i.proposing = true
	i.proposeAt = m.at.Now + proposePause
	change := topology.EndMigration{Name: i.record.Name, Attempt: i.record.Attempt}
	if err := m.node.Propose(change, func(topology.Result, error) { i.proposing = false }); err != nil {
		i.proposing = false
	}
}

// Evicting is called before a key of a slot is evicted. If the slot is being imported and is not
// sealed yet, the import fails.
func (m *Machine) Evicting(slot slots.Slot) {
	for _, i := range m.imports {
		if i.record.Slots.Contains(slot) && i.phase < importSealed {
			i.failed = true
			i.full = true
		}
	}
}

// CancelImports cancels all atomic migrations to this node, because their keys would survive a
// FLUSHALL here and a later one at the source. It does nothing and reports false while one of them
// may already be committed.
func (m *Machine) CancelImports() bool {
	self, _ := m.state.Node(m.self)
	if !m.Awaited.Empty() || (len(m.imports) > 0 && self.Boot != m.boot) {
		return false
	}
	for _, i := range m.imports {
		i.failed = true
		i.flushed = true
		i.manifest = nil
		m.finishJob(i.job, jobCancelled, "Cancelled by FLUSHALL")
	}
	return true
}
