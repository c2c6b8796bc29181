package cluster

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/tap"
)

// Invariant: a node tells the other end of a migration that keys have arrived, or that a key is
// gone, only when neither a power loss nor a failover can undo that, whatever appendfsync and
// replication-ack say. It deletes keys only once the target has taken them. While an atomic
// migration can commit, neither end changes its slots, and in an open slot a client writes a key
// only where no copy of it is left at the other end.

// migrationAccount is the monitor's account of the node's migrations.
type migrationAccount struct {
	imports map[attemptName]*importAccount
	// arrivals are the transfers to this node, and lookups the questions about its keys.
	arrivals map[messageName]*arrivalAccount
	lookups  map[messageName]tap.Message
	// sending has the first message of each transfer from this node, by its number.
	sending map[uint64]tap.Message
	// inherited are the slots that were migrating away when the node started or became the primary.
	// An earlier boot or primary may have sent keys of them that the target has yet to purge.
	inherited []topology.OpenSlot
	// purged are the slots whose target has confirmed a purge since then.
	purged slots.Set
	// active is set while the node is a primary whose boot is registered.
	active bool
	// moved has the last mutation of a transfer in each slot, and removed the last deletion.
	moved, removed map[slots.Slot]writeTime
	// movedEarlier has, for each slot, the value of moved before the last step that changed it.
	movedEarlier map[slots.Slot]writeTime
	// advanced are the transfers of which the step has acknowledged new bytes, in that order, and
	// taken those that it has reported as taken.
	advanced, taken []*arrivalAccount
	// arrived is the count of the last mutation by which a transfer added data.
	arrived uint64
	// begun is the key whose copy a transfer has last begun, at begunAt.
	begun   string
	begunAt time.Duration
	// accepted is set if the node has acknowledged new bytes of a transfer in this step.
	accepted bool
}

type attemptName struct {
	name    topology.MigrationName
	attempt uint64
}

type importAccount struct {
	// sent counts the bytes of the stream that have arrived.
	sent uint64
	// staged is the last mutation that the stream caused. before is the node's last mutation of any
	// kind when the latest bytes arrived. Both must be durable before the target says it is ready.
	staged, before writeTime
	ready          bool
	// overLimit counts the steps in a row that have taken more of the stream above maxmemory.
	overLimit int
}

// messageName identifies a transfer or a lookup by its sender. The boot is 0 for a transfer,
// because its number is unique across boots.
type messageName struct {
	from         wire.NodeID
	boot, number uint64
}

type arrivalAccount struct {
	slot slots.Slot
	// sent and received count the bytes of the stream that have arrived and that were acknowledged.
	sent, received uint64
	// last is the transfer's last mutation, or a later one of the same step.
	last  writeTime
	taken bool
	// toBoot is the boot for which the transfer is meant.
	toBoot uint64
	// declined is set once the node has answered that it refuses the transfer or has lost it.
	declined bool
	// offeredAt is the latest step that brought data of the transfer while the node imported the
	// slot. The node acknowledges them only at the end of that step.
	offeredAt time.Duration
}

// readyAttempt is an attempt at an atomic migration whose target has said that it is ready.
type readyAttempt struct {
	topology.Migration
	targetBoot uint64
}

func (m *monitor) receiveMigration(message *tap.Message) {
	a := &m.migrations
	if a.imports == nil {
		a.imports = map[attemptName]*importAccount{}
		a.arrivals = map[messageName]*arrivalAccount{}
		a.lookups = map[messageName]tap.Message{}
	}
	switch message.Kind {
	case tap.MigrationData:
		name := attemptName{message.Name, message.Number}
		if a.imports[name] == nil {
			a.imports[name] = &importAccount{}
		}
		if i := a.imports[name]; message.Offset > i.sent && !m.sealed(message.Name) {
			i.sent = message.Offset
			i.before = m.writes.last
		} else {
			message.Kind = 0 // it adds nothing that must be durable
		}
	case tap.Keys:
		name := messageName{from: message.Sender, number: message.Number}
		if a.arrivals[name] == nil {
			a.arrivals[name] = &arrivalAccount{slot: message.Slot, toBoot: message.ToBoot}
		}
		a.arrivals[name].sent = max(a.arrivals[name].sent, message.Offset)
		if message.Offset > 0 && !message.AfterRequest && m.d.node.Imports(message.Slot) {
			a.arrivals[name].offeredAt = m.steppedAt
		}
	case tap.KeysAnswer:
		if sent := a.sending[message.Number]; sent.Code == tap.Purging && message.Code == tap.Taken {
			a.purged.Add(sent.Slot)
		}
	case tap.Lookup:
		if name := (messageName{message.Sender, message.Boot, message.Number}); a.lookups[name].Kind == 0 {
			request := *message
			request.Offset = m.writes.last.count // later mutations do not concern the reply
			a.lookups[name] = request
		}
	}
}

// sealed reports whether the node, as a migration's target, has received the end of the stream.
func (m *monitor) sealed(name topology.MigrationName) bool {
	return slices.ContainsFunc(m.d.node.SlotMigrations(), func(job command.SlotMigration) bool {
		return job.Import && job.Name == name.String() && job.State == "failover-requested"
	})
}

// durable reports whether a mutation survives both a power loss and a failover.
func (m *monitor) durable(w writeTime) bool { return m.onDisk(w) && m.replicasHave(w) }

// replicasHave reports whether all in-sync replicas have a mutation. It accepts one of an earlier
// term, because checkServes checks that a primary commits those before it serves.
func (m *monitor) replicasHave(w writeTime) bool {
	lacks := func(id wire.NodeID) bool {
		return id != m.d.node.ID() && m.peer(id, m.now.shard.Epoch).durable < w.entry.Number
	}
	return m.alone() || w.term != m.now.term || m.history.Committed(w.entry) ||
		!slices.ContainsFunc(m.now.shard.InSync, lacks)
}

// checkReplicasSynced checks a node that confirms keys of which w is the last mutation.
func (m *monitor) checkReplicasSynced(w writeTime) {
	if m.alone() || w.term != m.now.term || m.d.node.State().Format() < topology.Format4 || m.reconfigured() {
		return
	}
	for _, id := range m.now.shard.InSync {
		if p := m.peer(id, m.now.shard.Epoch); id != m.d.node.ID() && p.synced < w.entry.Number && !p.declined {
			m.fail("durable keys", "confirmed migrated keys, but its replica %s has not synced entry %v",
				m.nameOf(id), w.entry)
		}
	}
}

// checkWholeKey checks that a transfer builds each key in one step, which is one record of the log.
func (m *monitor) checkWholeKey(mutation *keyspace.Mutation) {
	a, now := &m.migrations, m.d.cluster.World.Now()
	switch mutation.Kind {
	case keyspace.Delete:
		a.begun = string(mutation.Key)
		a.begunAt = now
	case keyspace.Overwrite, keyspace.Add, keyspace.Insert, keyspace.ChangeStream:
		if a.begun != string(mutation.Key) || a.begunAt != now {
			m.fail("whole key", "adds a part to the key %q, which a transfer has begun in an earlier step",
				mutation.Key)
		}
	}
}

// checkMigrationMessage checks a message to the other end of a migration.
func (m *monitor) checkMigrationMessage(to wire.NodeID, message *tap.Message) {
	a := &m.migrations
	answers := slices.ContainsFunc(m.received, func(data tap.Message) bool { return data.Kind == tap.MigrationData })
	// A node must not take part until the configuration has its current boot. Until then, a
	// proposal of its previous boot may still commit, and end the migration.
	self, _ := m.d.node.State().Node(m.d.node.ID())
	reportsState := message.Kind == tap.MigrationState && (message.Code&tap.Failed == 0 || answers)
	takesKeys := message.Kind == tap.KeysAnswer && message.Code <= tap.Taken
	if self.Boot < m.d.node.Boot() && (message.Kind == tap.LookupReply || reportsState || takesKeys) {
		m.fail("staged keys", "takes part in a migration as boot %d, but the configuration has boot %d",
			m.d.node.Boot(), self.Boot)
	}
	switch message.Kind {
	case tap.MigrationState:
		if i := a.imports[attemptName{message.Name, message.Number}]; i != nil {
			m.checkImportState(i, message)
		}
	case tap.Keys:
		if a.sending == nil {
			a.sending = map[uint64]tap.Message{}
		}
		a.sending[message.Number] = *message
	case tap.KeysAnswer:
		if arrival := a.arrivals[messageName{from: to, number: message.Number}]; arrival == nil {
			a.accepted = true // the address has changed hands
		} else {
			m.checkKeysAnswer(arrival, message)
		}
	case tap.Lookup:
		m.checkLookup(to, message)
	case tap.LookupReply:
		request := a.lookups[messageName{to, message.ToBoot, message.Number}]
		if request.Kind != 0 && message.Code >= tap.Absent {
			m.checkAbsent(&request, message.Code == tap.SlotEmpty)
		}
	}
}

func (m *monitor) checkImportState(i *importAccount, state *tap.Message) {
	c, node := m.d.cluster, m.d.node
	record, _ := node.State().MigrationNamed(state.Name)
	limit := m.settings.MaxMemory
	overLimit := limit > 0 && m.settings.Eviction.Policy == 0 && node.Space().Bytes() > limit
	justStaged := i.staged.count > m.writes.beforeStep && record.Slots.Overlaps(node.Space().Occupied())
	unanswered := func(message tap.Message) bool { return message.Offset > state.Offset }
	if overLimit && justStaged && !slices.ContainsFunc(m.received, unanswered) {
		m.fail("staged keys", "goes on with a migration that has taken it to %d bytes, above its maxmemory of %d",
			node.Space().Bytes(), limit)
	}
	m.checkImportFits(i, state)
	if i.ready || state.Code&tap.Ready == 0 {
		return
	}
	i.ready = true
	if last := later(i.staged, i.before); !m.durable(last) {
		m.fail("durable keys", "told a migration's source that it is ready, but %s", m.whyNotDurable(last))
	}
	m.checkReplicasSynced(later(i.staged, i.before))
	record.Name = state.Name
	record.Attempt = state.Number
	c.promises.ready = append(c.promises.ready, readyAttempt{record, node.Boot()})
}

// checkImportFits checks a target that may not evict keys, counting all the memory of its keyspace.
// One answer above the limit is allowed, because the node may have been freeing memory.
func (m *monitor) checkImportFits(i *importAccount, state *tap.Message) {
	space, limit := m.d.node.Space(), m.settings.MaxMemory
	if limit == 0 || !slices.ContainsFunc(m.received, func(data tap.Message) bool { return data.Kind == tap.MigrationData && data.Offset == state.Offset }) {
		return
	}
	record, _ := m.d.node.State().MigrationNamed(state.Name)
	i.overLimit++
	mayFit := m.settings.Eviction.Policy != 0 || space.Working() || space.Memory().Used() <= limit
	goesOn := state.Code&tap.Failed == 0 && record.Slots.Overlaps(space.Occupied())
	if mayFit || !goesOn || i.staged.count != m.writes.last.count {
		i.overLimit = 0
	}
	if i.overLimit > 1 {
		m.fail("staged keys", "goes on with a migration that has taken it to %d bytes, above its maxmemory of %d",
			space.Memory().Used(), limit)
	}
}

func (m *monitor) whyNotDurable(w writeTime) string {
	if !m.onDisk(w) {
		return "its disk has not synced the last change"
	}
	return "its in-sync replicas have not acknowledged entry " + w.entry.String()
}

func (m *monitor) checkKeysAnswer(arrival *arrivalAccount, answer *tap.Message) {
	a := &m.migrations
	accepts := answer.Code <= tap.Taken
	if arrival.toBoot != m.d.node.Boot() || (accepts && arrival.declined) {
		m.fail("transfer", "answers a transfer in slot %d that is meant for boot %d, or accepts one that it has declined",
			arrival.slot, arrival.toBoot)
	}
	arrival.declined = !accepts
	received := answer.Offset
	if answer.Code != tap.InProgress { // the field has another meaning
		received = arrival.sent
	}
	if received > arrival.received && !arrival.taken {
		arrival.received = received
		a.accepted = true
		a.advanced = append(a.advanced, arrival)
	}
	if answer.Code == tap.Taken && !arrival.taken {
		arrival.taken = true
		a.taken = append(a.taken, arrival)
	}
}

// checkTaken checks the transfers that the step has reported as taken.
//
// A mutation does not say which transfer caused it. If a step advances several transfers of one
// slot, its mutations count for the last: an earlier one may be a purge that found nothing to
// delete, and was rightly answered before the next was read.
func (m *monitor) checkTaken() {
	a := &m.migrations
	for i, arrival := range a.advanced {
		sameSlot := func(other *arrivalAccount) bool { return other != arrival && other.slot == arrival.slot }
		arrival.last = a.moved[arrival.slot]
		if arrival.last.count > m.writes.beforeStep && slices.ContainsFunc(a.advanced[i+1:], sameSlot) {
			arrival.last = a.movedEarlier[arrival.slot]
		}
	}
	for _, arrival := range a.taken {
		if !m.durable(arrival.last) {
			m.fail("durable keys", "told the sender that it has taken keys of slot %d, but %s",
				arrival.slot, m.whyNotDurable(arrival.last))
		}
		m.checkReplicasSynced(arrival.last)
	}
	a.advanced = nil
	a.taken = nil
}

// checkAbsent checks a source's reply that it lacks a key, or all keys of a slot.
func (m *monitor) checkAbsent(request *tap.Message, all bool) {
	space := m.d.node.Space()
	m.checkPurged(request.Slot, "told the target that it lacks a key")
	for key := range space.Keys(request.Slot, math.MaxInt) {
		// A key that the target has sent back since the request may be present. The source holds
		// commands on it until the slot is closed.
		if (all || string(key) == request.Key) && m.writes.of(request.Slot, string(key)).count <= request.Offset {
			m.fail("absent key", "told the target of slot %d that it lacks the key %q, but has it", request.Slot, key)
		}
	}
	gone := m.writes.of(request.Slot, request.Key)
	if all {
		gone = later(gone, m.migrations.removed[request.Slot])
	}
	_, open := m.d.node.State().OpenSlotOf(request.Slot)
	if open && gone.count > 0 && gone.count <= request.Offset && !m.durableRemoval(gone) {
		m.fail("durable keys", "told the target of slot %d that the key %q is gone, but %s",
			request.Slot, request.Key, m.whyNotDurable(gone))
	}
}

// durableRemoval is like durable, but ignores the disk if the data log was off or has had a gap
// since the removal. The node may rightly have found the removal durable before that.
func (m *monitor) durableRemoval(w writeTime) bool {
	if m.logOpen() && (w.record == 0 || w.gaps != m.disk.log.Gaps || m.disk.log.Written.Gap) {
		return m.replicasHave(w)
	}
	return m.durable(w)
}

// mayHaveLeft reports whether the target of a slot's atomic migration has said that it is ready,
// and the commit would succeed now. The node must be the source if source is set, or else the
// target.
func (m *monitor) mayHaveLeft(slot slots.Slot, source bool) bool {
	c, state := m.d.cluster, m.d.node.State()
	for i := range c.promises.ready {
		ready := &c.promises.ready[i]
		if !ready.Slots.Contains(slot) {
			continue
		}
		end, newest := ready.Target, c.facts.LastCommitted(state)
		if source {
			end = ready.Source
		}
		if newest == nil {
			continue
		}
		if shard, _ := newest.Shard(end); shard.Primary == m.d.node.ID() {
			if _, result := newest.Apply(topology.CommitMigration{Name: ready.Name, Attempt: ready.Attempt, TargetBoot: ready.targetBoot}); result.Changed {
				return true
			}
		}
	}
	return false
}

// checkMigrationDecided checks that a migration commits only on its target's word.
func (c *Cluster) checkMigrationDecided(change topology.Command, before *topology.State) {
	c.checkSlotsTransferred(change, before)
	if commit, ok := change.(topology.CommitMigration); ok && !slices.ContainsFunc(c.promises.ready, func(ready readyAttempt) bool {
		return ready.Name == commit.Name && ready.Attempt == commit.Attempt && ready.targetBoot == commit.TargetBoot
	}) {
		c.World.Fail(sim.Violation, "durable keys", fmt.Sprintf("%v was committed, but that boot of the target has not said that it is ready", change))
	}
	c.promises.ready = slices.DeleteFunc(c.promises.ready, func(ready readyAttempt) bool {
		record, ok := before.MigrationNamed(ready.Name)
		_, sameCluster := before.Shard(ready.Target)
		return sameCluster && (!ok || record.Attempt != ready.Attempt)
	})
}

// checkMigratingSlot records and checks a mutation that a primary is about to apply.
func (m *monitor) checkMigratingSlot(byClient bool, mutation *keyspace.Mutation, at writeTime) {
	a, node, slot := &m.migrations, m.d.node, mutation.Slot
	if a.moved == nil {
		a.moved = map[slots.Slot]writeTime{}
		a.movedEarlier = map[slots.Slot]writeTime{}
		a.removed = map[slots.Slot]writeTime{}
	}
	deletes := mutation.Kind == keyspace.Delete
	if deletes {
		a.removed[slot] = at
	}
	if mutation.Kind == keyspace.FlushSlot && !byClient {
		m.recordMove(slot, false, at)
	} else if at.moved {
		m.recordMove(slot, !deletes, at)
		m.checkWholeKey(mutation)
	}
	m.checkPinned(mutation, at)
	// Expiry and eviction go on at both ends, even after the seal, so the checks below skip them.
	removes := deletes || mutation.Kind == keyspace.Remove
	expiresOrEvicts := at.expired || (removes && !byClient)
	if mutation.Kind == keyspace.FlushAll || (!at.moved && expiresOrEvicts) {
		return
	}
	if m.mayHaveLeft(slot, false) {
		m.fail("staged keys", "changed slot %d after it said that it is ready, while that migration can still commit",
			slot)
	}
	for i := range m.received {
		if data := &m.received[i]; data.Kind == tap.MigrationData && !byClient {
			record := node.State().MigrationOf(slot)
			if record != nil && record.Name == data.Name && record.Attempt == data.Number {
				a.imports[attemptName{data.Name, data.Number}].staged = at
				m.recordMove(slot, true, at)
			}
		}
	}
	open, isOpen := node.State().OpenSlotOf(slot)
	switch {
	case !isOpen:
	case at.moved:
		if a.moved[slot].count <= m.writes.beforeStep {
			a.movedEarlier[slot] = a.moved[slot]
		}
		a.moved[slot] = at
		if !deletes {
			a.arrived = at.count
			m.checkAccepts(open)
		} else if own, _ := node.State().ShardOf(node.ID()); own.ID == open.Source {
			m.checkHandedOver(mutation)
		}
	case byClient && mutation.Kind != keyspace.FlushSlot && !at.expired:
		m.checkPurged(slot, "let a client write a key")
		m.checkSoleCopy(open, mutation)
	}
}

// checkAccepts checks a node that applies keys of a transfer. A target that is aborting its import
// may only finish the transfers that it has begun.
func (m *monitor) checkAccepts(open topology.OpenSlot) {
	if own, _ := m.d.node.State().ShardOf(m.d.node.ID()); own.ID != open.Target || m.d.node.Imports(open.Slot) {
		return
	}
	//unordered: any such transfer suffices
	for _, arrival := range m.migrations.arrivals {
		begun := arrival.received > 0 || arrival.offeredAt == m.steppedAt
		if arrival.slot == open.Slot && begun && !arrival.taken && !arrival.declined {
			return
		}
	}
	m.fail("transfer", "accepts a new transfer in slot %d, although it imports no keys there", open.Slot)
}

// checkHandedOver checks a source that deletes a key on behalf of a transfer.
func (m *monitor) checkHandedOver(deletion *keyspace.Mutation) {
	taken := func(answer tap.Message) bool {
		sent := m.migrations.sending[answer.Number]
		return answer.Kind == tap.KeysAnswer && answer.Code == tap.Taken && sent.Code == tap.Migrating &&
			sent.Slot == deletion.Slot
	}
	// The source also deletes a key that the target sends back: before it rebuilds a collection, or
	// to drop the returned copy again. Neither needs an answer from the target.
	_, found := m.d.node.Space().Peek(deletion.Slot, deletion.Key)
	returned := m.writes.of(deletion.Slot, string(deletion.Key)).arrived
	if found && !returned && !slices.ContainsFunc(m.received, taken) {
		m.fail("durable keys", "deleted the migrating key %q before the target said that it has taken it", deletion.Key)
	}
}

// checkSoleCopy checks that the other end of an open slot lacks a key that a client writes. A copy
// there would come back to life when the key is deleted here.
func (m *monitor) checkSoleCopy(open topology.OpenSlot, mutation *keyspace.Mutation) {
	d := m.otherEnd(open)
	if d == nil {
		return
	}
	if value, found := d.node.Space().Peek(open.Slot, mutation.Key); found && !value.Expired(d.node.Wall()) {
		m.fail("sole copy", "lets a client write the key %q in the open slot %d, but %s has it too",
			mutation.Key, open.Slot, d.host.Name())
	}
}

// otherEnd returns the primary at the other end of an open slot, or nil unless both nodes agree
// with the newest configuration on the slot and have their shards' keys.
func (m *monitor) otherEnd(open topology.OpenSlot) *driver {
	c, state := m.d.cluster, m.d.node.State()
	newest := c.facts.LastCommitted(state)
	if newest == nil {
		return nil
	}
	own, _ := newest.ShardOf(m.d.node.ID())
	other, _ := newest.Shard(open.Target)
	if own.ID == open.Target {
		other, _ = newest.Shard(open.Source)
	}
	d := c.driverOf(other.Primary)
	if still, _ := newest.OpenSlotOf(open.Slot); still != open || own.Primary != m.d.node.ID() {
		return nil
	}
	if d == nil || core.Inspect(d.node).LacksKeys() || !d.keptKeys() || !m.d.keptKeys() {
		return nil
	}
	repl := d.monitor.now.repl
	serves := (repl == nil && other.Revision == 0) || (repl != nil && repl.Serves())
	if there, _ := d.node.State().OpenSlotOf(open.Slot); there != open || !serves {
		return nil
	}
	p := newest.Placement(open.Slot)
	if newest.Labeled() && p.Incoming.Shard == other.ID &&
		d.node.Space().Labels().At(open.Slot).Epoch != p.Incoming.Epoch {
		return nil // its keys are those of an earlier copy, which it drops before it imports any
	}
	return d
}

// endMigrationStep checks that a transfer which has added data in this step was a new one.
func (m *monitor) endMigrationStep() {
	a := &m.migrations
	if a.arrived > m.writes.beforeStep && !a.accepted {
		m.fail("transfer", "applied keys of a transfer without acknowledging any new bytes, so it has applied them twice")
	}
	a.accepted = false
	m.checkTaken()
	m.trackInherited()
}

// trackInherited records the open slots in which the node had keys when it took over.
func (m *monitor) trackInherited() {
	a, node := &m.migrations, m.d.node
	was, before := a.active, m.d.facts.Configured // as of the previous step
	own, _ := node.State().ShardOf(node.ID())
	if own.Primary != node.ID() && was {
		a.purged = slots.Set{}
	}
	a.active = own.Primary == node.ID() && node.BootRegistered()
	if !a.active {
		a.inherited = nil
	} else if !was && before != nil {
		a.inherited = slices.DeleteFunc(slices.Clone(before.OpenSlots()), func(open topology.OpenSlot) bool {
			return open.Source != own.ID
		})
	}
	if len(a.inherited) == 0 || node.Loading() {
		return
	}
	if own.Revision == 0 || (m.now.repl != nil && m.now.repl.Serves()) {
		a.inherited = slices.DeleteFunc(a.inherited, func(open topology.OpenSlot) bool {
			return node.Space().Count(open.Slot) == 0
		})
	}
}

// checkPurged checks that the target of an inherited open slot has purged its copies.
func (m *monitor) checkPurged(slot slots.Slot, did string) {
	open, _ := m.d.node.State().OpenSlotOf(slot)
	if slices.Contains(m.migrations.inherited, open) && !m.migrations.purged.Contains(slot) &&
		m.d.node.Space().Count(slot) > 0 {
		m.fail("sole copy", "%s of slot %d, which was open when it took over, before the target purged its copies",
			did, slot)
	}
}
