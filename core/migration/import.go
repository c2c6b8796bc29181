package migration

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// incoming is a move of which this node is the target. The keys go to the places where they will be served, in slots that are not this node's yet. When the
// attempt has come to nothing, the node deletes them as it does with all keys of slots that others have.
type incoming struct {
	job    *Job
	record topology.Migration
	source wire.NodeID
	inbound
	// told is how much of the stream the source knows to have come.
	told uint64
	// begun says that the first item has come. manifest lists what was staged before, if that one has asked for it, until all pages have come.
	begun    bool
	manifest *listing
	// flags are what the source was told last. failed says that the attempt cannot go on here.
	flags  byte
	failed bool
	// full is set if the attempt has failed because the keys do not fit into memory.
	full bool
	// pages and seal are where in the log all pages were written, and everything, if hasPages and hasSeal are set.
	pages, seal       uint64
	hasPages, hasSeal bool
	// ready is set once everything up to the seal is on disk and with every in-sync replica.
	ready bool
	// arrived is where in the log it says that the slots are this node's, if hasArrived is set.
	arrived    uint64
	hasArrived bool
	// proposing and proposeAt are those of an export.
	proposing bool
	proposeAt time.Duration
}

// followImports takes the attempts that are in force.
func (m *Machine) followImports(records []topology.Migration) {
	for _, i := range slices.Clone(m.imports) {
		if !slices.ContainsFunc(records, func(r topology.Migration) bool { return r.Name == i.record.Name }) {
			m.importEnded(i)
		}
	}
	for _, record := range records {
		i := m.importNamed(record.Name)
		if i == nil {
			i = &incoming{job: m.jobOf(&record, true)}
			at, _ := slices.BinarySearchFunc(m.imports, record.Name, func(i *incoming, name topology.MigrationName) int { return compareNames(i.record.Name, name) })
			m.imports = slices.Insert(m.imports, at, i)
		}
		if i.record.Attempt != record.Attempt {
			source, _ := m.state.Shard(record.Source)
			*i = incoming{job: i.job, source: source.Primary}
			m.update(i.job, "receiving-snapshot", "")
		}
		if record.Committed && !i.record.Committed {
			m.update(i.job, "cleaning-up", "")
		}
		i.record = record
	}
}

func (m *Machine) importEnded(i *incoming) {
	switch {
	case i.record.Committed:
		m.update(i.job, stateSuccess, "")
	case i.full:
		m.update(i.job, stateFailed, reasonOutOfMemory)
	case i.job.State != stateCancelled:
		m.update(i.job, stateFailed, "The source has given the move up")
	}
	m.imports = slices.DeleteFunc(m.imports, func(other *incoming) bool { return other == i })
}

// take takes some of the stream.
func (m *Machine) take(i *incoming, data *message) error {
	if i.record.Committed {
		return nil
	}
	if !i.failed {
		sealed := i.hasSeal
		if err := i.take(data.offset, data.data, func(kind byte, body []byte) error { return m.takeItem(i, kind, body) }); err != nil {
			i.failed = true
			m.tell(i)
			return err
		}
		if !sealed { // otherwise the source may be committing already
			m.checkMemory(i)
		}
	}
	m.tell(i)
	return nil
}

// clear deletes what is staged.
func (m *Machine) clear(i *incoming) {
	left := i.record.Slots.Intersect(m.space.Occupied())
	for slot, ok := left.Next(0); ok; slot, ok = left.Next(slot + 1) {
		m.node.Apply(&keyspace.Effect{Kind: keyspace.FlushSlot, Slot: slot})
	}
}

func (m *Machine) takeItem(i *incoming, kind byte, body []byte) error {
	if !i.begun {
		if i.begun = true; kind == itemResume {
			i.manifest = &listing{cursor: m.space.Manifest(i.record.Slots), pace: step.Pace{Pause: pagePause}}
			return nil
		}
		m.clear(i)
	}
	switch kind {
	case itemEffects:
		return m.takeEffects(i, body)
	case itemPagesEnd:
		i.manifest = nil
		i.pages, i.hasPages = m.node.Secure(), true
		m.update(i.job, "waiting-for-paused", "")
		return nil
	case itemSeal:
		said, err := decodeCensus(body)
		if err != nil {
			return err
		}
		i.seal, i.hasSeal = m.node.Secure(), true
		i.failed = said != m.censusBefore(i.record.Slots, said.past)
		m.marks.HitIf(i.failed, marks.MigrationDiffers)
		m.update(i.job, "failover-requested", "")
		return nil
	}
	return &wire.Error{Kind: wire.Malformed}
}

// takeEffects applies the effects of an item, or none of them if one cannot be read or is on another slot.
func (m *Machine) takeEffects(i *incoming, body []byte) error {
	effects, err := m.decodeEffects(body, func(e *keyspace.Effect) bool { return e.Kind == keyspace.FlushAll || i.record.Slots.Contains(e.Slot) })
	defer func() { clear(effects) }()
	if err != nil {
		return err
	}
	for at := range effects {
		if effects[at].Kind == keyspace.FlushAll {
			m.clear(i)
			continue
		}
		m.space.ExpectRun(effects, at)
		m.node.Apply(&effects[at])
	}
	return nil
}

// decodeEffects reads the effects of an item, all of which must be expected. The caller clears them.
func (m *Machine) decodeEffects(body []byte, expected func(*keyspace.Effect) bool) ([]keyspace.Effect, error) {
	effects := m.decoded[:0]
	for len(body) > 0 {
		effect, size, err := keyspace.DecodeEffect(body)
		if err != nil {
			return effects, err
		}
		if effects = append(effects, effect); !expected(&effects[len(effects)-1]) { // asked where it lies, or each would be allocated
			return effects, &wire.Error{Kind: wire.Malformed}
		}
		body = body[size:]
	}
	m.decoded = effects
	return effects, nil
}

// tell tells the source how far this node is.
func (m *Machine) tell(i *incoming) {
	i.flags = m.flagsOf(i)
	if !m.Congested {
		i.told = i.received
	}
	state := message{kind: messageState, name: i.record.Name, attempt: i.record.Attempt, offset: i.told, flags: i.flags}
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
	if i.hasPages && logged.Durable >= i.pages {
		flags |= flagDurable
	}
	if flags != 0 && i.hasSeal && logged.Durable >= i.seal {
		flags |= flagReady
		i.ready = true
	}
	return flags
}

// advanceImport tells the source what the disk has done meanwhile. Once the log says that the slots are this node's, the configuration need not
// say how they have come to it.
func (m *Machine) advanceImport(i *incoming) {
	if i.manifest != nil {
		m.list(i)
	}
	if !i.record.Committed {
		if m.flagsOf(i) != i.flags || !m.Congested && i.told < i.received {
			m.tell(i)
		}
		return
	}
	if !i.hasArrived {
		i.arrived, i.hasArrived = m.node.Secure(), true
	}
	if !m.hasArrived(i) || m.at.Now < i.proposeAt {
		return
	}
	i.proposing, i.proposeAt = true, m.at.Now+proposePause
	change := topology.EndMigration{Name: i.record.Name, Attempt: i.record.Attempt, Committed: true}
	if err := m.node.Propose(change, func(topology.Result, error) { i.proposing = false }); err != nil {
		i.proposing = false
	}
}

// Evicting notes that a key which has come here makes room for others. While the slot's changes still come, the attempt is spoilt by that.
func (m *Machine) Evicting(slot slots.Slot) {
	for _, i := range m.imports {
		if i.record.Slots.Contains(slot) && !i.hasSeal {
			i.failed, i.full = true, true
		}
	}
}

// hasArrived reports whether the configuration may forget a migration: the disk has the record that gives this node the slots.
func (m *Machine) hasArrived(i *incoming) bool {
	return i.record.Committed && i.hasArrived && !i.proposing && m.node.Logged().Durable >= i.arrived
}
