package migration

import (
	"slices"

	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// arrival is a transfer of which this node is the receiver.
type arrival struct {
	way  way
	mark topology.Mark
	// from, boot and number name the transfer.
	from         wire.NodeID
	boot, number uint64
	inbound
	// keys are those that it has brought so far. holding says that commands on them wait: until all are here, or if they are on their way back, until the mark is
	// closed.
	keys    []string
	holding bool
	// ended says that all has come, end up to where the log has it.
	ended bool
	end   uint64
	// broken says that one of the keys has gone while others were to come.
	broken bool
	// deletedAt is, if keys were disowned, the number of the newest transfer that this node had begun when it deleted them.
	deletedAt uint64
	// said is what the sender was told last.
	said outcome
}

// declined is a transfer that this node has refused, or lost, and what it has said: the sender goes on with the keys when it hears that. So they are not taken if
// they are sent again before.
type declined struct {
	from   wire.NodeID
	answer keysAnswer
}

// earlyKeys is a message that waits for a configuration, with the node that has sent it and the start of that.
type earlyKeys struct {
	keysMessage
	from wire.NodeID
	boot uint64
}

// maxEarly bounds them. What is left out is sent again.
const maxEarly = 64

// receiveKeys takes some of a transfer.
func (m *Machine) receiveKeys(from wire.NodeID, boot uint64, keys *keysMessage) error {
	switch {
	case keys.boot == m.boot && keys.version > m.state.Version:
		if len(m.early) < maxEarly {
			m.early = append(m.early, earlyKeys{*keys, from, boot})
			m.early[len(m.early)-1].data = slices.Clone(keys.data)
		}
		return nil
	case keys.boot != m.boot || !m.counts(from, boot, keys) || m.isOutdated(from, boot, keys):
		return nil // it is for an earlier start, or too late
	}
	if i := slices.IndexFunc(m.declined, func(d declined) bool { return d.from == from && d.answer.number == keys.number }); i >= 0 {
		m.sendAnswer(from, &m.declined[i].answer)
		return nil
	}
	i := slices.IndexFunc(m.arrivals, func(a *arrival) bool { return a.from == from && a.number == keys.number })
	if i < 0 {
		reason, wait := m.objection(from, keys)
		switch {
		case wait:
			return nil
		case reason != "":
			m.decline(from, keysAnswer{number: keys.number, outcome: refused, reason: reason})
			return nil
		case keys.offset > 0:
			m.decline(from, keysAnswer{number: keys.number, outcome: lost})
			return nil
		case len(keys.data) == 0: // the sender asks whether it may begin, and may not
			m.sendAnswer(from, &keysAnswer{number: keys.number})
			return nil
		}
		mark, _ := m.state.MarkOf(keys.slot)
		i = len(m.arrivals)
		m.arrivals = append(m.arrivals, &arrival{way: keys.way, mark: mark, from: from, boot: boot, number: keys.number})
	}
	a := m.arrivals[i]
	var err error
	if !a.ended && !a.broken {
		err = a.take(keys.offset, keys.data, func(kind byte, body []byte) error { return m.takeKeys(a, kind, body) })
		if err == nil && a.way == bringing && m.overflows(a) {
			return nil
		}
	}
	if err != nil || a.broken {
		m.drop(a)
		m.decline(from, keysAnswer{number: a.number, outcome: lost})
		return err
	}
	m.holdArrived(a)
	m.answer(a)
	return nil
}

// decline says that a transfer has come to nothing, now and whenever it is sent again.
func (m *Machine) decline(from wire.NodeID, answer keysAnswer) {
	m.declined = append(m.declined, declined{from, answer})
	m.sendAnswer(from, &answer)
}

// counts reports whether a transfer is one that its sender still speaks of, and forgets those that are none any more.
func (m *Machine) counts(from wire.NodeID, boot uint64, keys *keysMessage) bool {
	i := slices.IndexFunc(m.floors, func(f floor) bool { return f.node == from })
	if i < 0 {
		i = len(m.floors)
		m.floors = append(m.floors, floor{node: from})
	}
	f := &m.floors[i]
	if boot < f.boot || boot == f.boot && keys.number < f.number {
		return false
	}
	if boot == f.boot && keys.floor <= f.number {
		return true
	}
	m.declined = slices.DeleteFunc(m.declined, func(d declined) bool { return d.from == from && (boot != f.boot || d.answer.number < keys.floor) })
	*f = floor{from, boot, keys.floor}
	for _, a := range slices.Clone(m.arrivals) {
		switch {
		case a.from != from || a.boot == boot && a.number >= keys.floor:
		case a.boot < boot || !a.ended:
			m.drop(a)
		case a.way != returning: // of which the keys wait for the end of the mark
			m.forget(a)
		}
	}
	return true
}

// isOutdated reports whether keys that come back were sent before some of them were deleted, which this node has asked for: who has deleted them here since would see
// them again.
func (m *Machine) isOutdated(from wire.NodeID, boot uint64, keys *keysMessage) bool {
	return keys.way == returning && slices.ContainsFunc(m.outdated, func(o outdated) bool {
		return o.mark.Slot == keys.slot && o.mark.Version == keys.mark && o.node == from && o.boot == boot && keys.number < o.number
	})
}

// objection returns why keys are refused, or that it has to be seen later whether they are.
func (m *Machine) objection(from wire.NodeID, keys *keysMessage) (reason string, wait bool) {
	mark, marked := m.state.MarkOf(keys.slot)
	sender := mark.Source
	if keys.way == returning {
		sender = mark.Target
	}
	shard, _ := m.state.Shard(sender)
	self, _ := m.state.Node(m.self)
	switch {
	case !marked || mark.Version != keys.mark || shard.Primary != from || !m.isMarked(mark, keys.way == returning):
		return "ERR The slot is not on its way any more", false
	case self.Boot != m.boot || m.node.Loading() || keys.way == returning && (m.sends(keys.slot) || m.node.Assigns(keys.slot)):
		return "", true
	case keys.way == returning && !m.isRevoked(mark):
		return "", true
	case keys.way == disowning:
		return "", false
	case keys.way == bringing && !m.node.Imports(keys.slot):
		return "ERR The slot takes no more keys, since its way is about to end", false
	}
	if err := m.node.Room(); err != nil {
		return err.Error(), false
	}
	return "", false
}

// takeKeys takes an item of a transfer.
func (m *Machine) takeKeys(a *arrival, kind byte, body []byte) error {
	switch {
	case kind == itemPagesEnd && len(body) == 0 && !a.ended:
		a.ended, a.end = true, m.node.Secure()
		if a.way == disowning {
			a.deletedAt = m.lastTransfer
			m.returnAnew(a.mark.Slot)
		}
		return nil
	case kind != itemEffects || a.ended:
		return &wire.Error{Kind: wire.Malformed}
	}
	effects, err := m.decodeEffects(body, func(e *keyspace.Effect) bool {
		return e.Slot == a.mark.Slot && e.Kind != keyspace.FlushAll && e.Kind != keyspace.FlushSlot && e.Kind != keyspace.Rename &&
			e.Kind != keyspace.Copy && (a.way != disowning || e.Kind == keyspace.Delete)
	})
	defer func() { clear(effects) }()
	if err != nil {
		return err
	}
	m.Applying = true
	defer func() { m.Applying = false }()
	for i := range effects {
		if effect := &effects[i]; a.way == disowning || m.isWanted(a, effect) {
			m.node.Apply(effect)
		}
	}
	return nil
}

// isWanted reports whether an effect is to be applied, and notes its key: what the source of a slot has is not replaced by what comes back.
func (m *Machine) isWanted(a *arrival, effect *keyspace.Effect) bool {
	if len(a.keys) > 0 && a.keys[len(a.keys)-1] == string(effect.Key) {
		return true
	}
	if a.way == returning && !m.held[string(effect.Key)] {
		if _, here := m.space.Peek(effect.Slot, effect.Key); here {
			return false
		}
		m.hold(string(effect.Key)) // at once, so that it counts as brought
	}
	a.keys = append(a.keys, string(effect.Key))
	return true
}

// holdArrived has commands wait on what has come, or lets them go on.
func (m *Machine) holdArrived(a *arrival) {
	switch hold := a.way == returning || !a.ended; {
	case hold && a.way != disowning:
		for _, key := range a.keys {
			m.hold(key)
		}
		a.holding = true
	case a.holding:
		m.release(a.keys)
		a.holding = false
	}
	if a.ended && a.way != returning {
		a.keys = nil
	}
}

// senderOf returns who leads the shard from which an arrival comes.
func (m *Machine) senderOf(a *arrival) topology.Node {
	from := a.mark.Source
	if a.way == returning {
		from = a.mark.Target
	}
	return m.leaderOf(from)
}

// drop forgets an arrival, and deletes what is not to stay of it: its sender has all of that.
func (m *Machine) drop(a *arrival) {
	keys := a.keys
	m.forget(a)
	if a.ended && a.way != returning {
		return
	}
	m.delete(a.mark.Slot, keys)
	if m.leaving.Contains(a.mark.Slot) { // they would count as the truth if a crash brought them back
		m.noteRemoval(a.mark.Slot)
	}
}

// forget forgets an arrival, of which everything stays.
func (m *Machine) forget(a *arrival) {
	m.arrivals = slices.DeleteFunc(m.arrivals, func(other *arrival) bool { return other == a })
	m.released = true
	if a.holding {
		m.release(a.keys)
	}
}

// outcomeOf returns what the sender may be told. The disk has the keys before it lets go of them: they may be old, and no crash may cost more than what is
// new.
func (m *Machine) outcomeOf(a *arrival) outcome {
	if a.ended && m.node.Logged().Durable >= a.end {
		return taken
	}
	return underWay
}

func (m *Machine) answer(a *arrival) {
	a.said = m.outcomeOf(a)
	answer := keysAnswer{number: a.number, outcome: a.said, received: a.received}
	if a.way == disowning && a.said == taken {
		answer.received = a.deletedAt
	}
	m.sendAnswer(a.from, &answer)
}

func (m *Machine) sendAnswer(to wire.NodeID, answer *keysAnswer) { m.node.Send(to, answer.append(nil)) }
