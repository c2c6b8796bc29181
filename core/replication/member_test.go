package replication

import (
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/storage"
	"github.com/ember-cluster/ember/transport"
)

// member is a node with a Machine, keys, a disk, and clients.
type member struct {
	world   *simulation
	host    *sim.Host
	bus     transport.Bus
	index   int
	machine *Machine
	space   *keyspace.Space
	// state is the member's current configuration.
	state     *topology.State
	askAt     time.Duration
	proposals []*proposal
	proposed  uint64

	start diskStart
	disk  *storage.Log
	// written is the last position written to the disk.
	written Position
	dirty   bool
	// syncing is set while a sync is pending.
	syncing bool
	// marked is the last entry that the disk records as applied.
	marked uint64

	// lastWrite holds the number of each key's last write in this boot.
	lastWrite map[byte]uint64
	waiting   []*request
	// heard holds each client's latest request, because datagrams may be duplicated.
	heard  map[transport.Address]uint64
	timers uint64
	// batch holds the reads that arrived after the clock was read.
	batch  []func()
	clock  time.Duration
	slices map[uint64]func()
}

// proposal is a change that waits for its outcome.
type proposal struct {
	number  uint64
	command []byte
	done    func(topology.Result, error)
	giveUp  time.Duration
	result  *topology.Result
	version uint64
}

// request is a client's executed command that waits for its reply.
type request struct {
	client transport.Address
	number uint64
	value  []byte
	// until is the entry that must be committed, and term the PrimaryTerm in which it executed.
	until, term uint64
	// confirmed is the time up to which no other member may have served.
	confirmed time.Duration
}

const (
	syncToken  = 1 << 62
	clockToken = 1 << 61
	pollPause  = 150 * time.Millisecond
	giveUp     = time.Second
	syncPause  = 200 * time.Millisecond
	maxTail    = 64
	refused    = byte('n')
	answered   = byte('y')
	firstSlice = uint64(1)
)

// The records on the disk: a kind, then its fields.
const (
	diskBoot    = 'B' // boot (8), since (8), losses of power before it (8)
	diskEntry   = 'K' // epoch (8), number (8), data
	diskCut     = 'X' // number (8)
	diskPage    = 'L' // epoch (8), number (8), first (1), last (1), data
	diskApplied = 'A' // number (8)
)

// diskStart is the state recovered from the disk.
type diskStart struct {
	boot, since, losses uint64
	applied             Position
	incomplete          bool
	base                Position
	log                 []Entry
}

func bootMember(world *simulation, index int, h *sim.Host) sim.Process {
	p := &member{world: world, host: h, bus: h.Listen(port), index: index, space: keyspace.New(uint64(index)), lastWrite: map[byte]uint64{}, heard: map[transport.Address]uint64{}, slices: map[uint64]func(){}, timers: firstSlice}
	var err error
	if p.disk, err = storage.OpenLog(h.Disk(), storage.LogOptions{Name: "data", Recover: p.recover}); err != nil {
		panic(err)
	}
	s := &p.start
	s.boot++
	// A killed process loses nothing, because the page cache survives. The count of power losses
	// stands in for the OS boot ID.
	if losses := uint64(h.PowerLosses()); s.boot == 1 || losses != s.losses && !world.options.Always && !world.bugs.keepsInSync {
		s.since = s.boot
	}
	s.losses = uint64(h.PowerLosses())
	p.write(say(diskBoot, s.boot, s.since, s.losses))
	p.sync()
	p.state = foundingState(world.members)
	p.machine, err = New(p, world.options, Start{
		Now: h.Now(), Self: memberID(index), Boot: s.boot, Since: s.since, Applied: s.applied, Void: s.incomplete, Base: s.base, Log: s.log,
	})
	if err != nil {
		panic(err)
	}
	if world.bugs.grace > 0 {
		p.machine.options.Grace = world.bugs.grace
	}
	if world.bugs == (bugs{}) { // clients, not assertions, must notice a broken rule
		p.machine.Marks = &marks.Set{}
	}
	p.written, p.marked = p.machine.log.last(), s.applied.Number
	if s.boot == 1 {
		p.follow(p.state)
	}
	return p
}

// recover replays a record. It applies the entries recorded as applied, and keeps the rest as the
// tail.
func (p *member) recover(_ uint64, record []byte) error {
	s := &p.start
	switch record[0] {
	case diskBoot:
		s.boot, s.since, s.losses = number(record, 0), number(record, 1), number(record, 2)
	case diskEntry:
		s.log = append(s.log, Entry{Position{number(record, 0), number(record, 1)}, append([]byte(nil), record[17:]...)})
		if s.incomplete {
			p.recoverTo(number(record, 1))
		}
	case diskCut:
		for len(s.log) > 0 && s.log[len(s.log)-1].Number > number(record, 0) {
			s.log = s.log[:len(s.log)-1]
		}
	case diskApplied:
		p.recoverTo(number(record, 0))
	case diskPage:
		after, first, last := Position{number(record, 0), number(record, 1)}, record[17] == 1, record[18] == 1
		if first {
			p.space = keyspace.New(uint64(p.index))
			s.log, s.base, s.applied = nil, after, after
		}
		p.change(record[19:])
		s.incomplete = !last
	}
	return nil
}

func (p *member) recoverTo(number uint64) {
	s := &p.start
	for _, e := range s.log {
		if e.Number > s.applied.Number && e.Number <= number {
			p.change(e.Data)
			s.applied = e.Position
		}
	}
	for len(s.log) > maxTail && s.log[0].Number <= s.applied.Number {
		s.base, s.log = s.log[0].Position, s.log[1:]
	}
}

// change applies mutations to the keys.
func (p *member) change(data []byte) {
	for len(data) > 0 {
		mutation, size, err := keyspace.DecodeMutation(data)
		if err != nil {
			panic(err)
		}
		p.space.Apply(mutation)
		data = data[size:]
	}
}

func (p *member) write(record []byte) {
	if _, err := p.disk.Append(record); err != nil {
		panic(err)
	}
	p.dirty = true
}

func (p *member) sync() {
	if _, err := p.disk.Sync(); err != nil {
		panic(err)
	}
	p.dirty = false
}

// Propose implements Node.
func (p *member) Propose(change topology.Command, done func(topology.Result, error)) error {
	p.proposed++
	next := &proposal{number: p.proposed, command: topology.AppendCommand(nil, change), done: done, giveUp: p.host.Now() + giveUp}
	p.proposals = append(p.proposals, next)
	p.propose(next)
	if p.world.bugs.removesEarly {
		if c, ok := change.(topology.Reconfigure); ok && len(c.InSync) < len(p.machine.shard.InSync) && c.Primary == p.machine.shard.Primary {
			p.machine.shard.InSync, p.machine.shard.Starts = nil, nil
			for _, listed := range c.InSync {
				p.machine.shard.InSync = append(p.machine.shard.InSync, listed.Node)
				p.machine.shard.Starts = append(p.machine.shard.Starts, listed.Boot)
			}
		}
	}
	return nil
}

func (p *member) propose(next *proposal) {
	p.bus.SendDatagram(p.world.council, append(say(sayPropose, p.start.boot, next.number), next.command...))
}

// Send implements Node.
func (p *member) Send(to wire.NodeID, payload []byte) {
	p.bus.SendDatagram(p.world.addresses[to[0]-0xa0], append(say(sayReplication, p.start.boot), payload...))
}

// Keep implements Node.
func (p *member) Keep(after Position, e Entry) {
	if after.Number < p.written.Number {
		p.write(say(diskCut, after.Number))
	}
	p.write(append(say(diskEntry, e.Epoch, e.Number), e.Data...))
	p.written = e.Position
}

// Apply implements Node.
func (p *member) Apply(e Entry) { p.change(e.Data) }

// Copy implements Node.
func (p *member) Copy() Cursor {
	p.world.copies++
	var all slots.Set
	all.AddRange(slots.Range{First: 0, Last: slots.Count - 1})
	return p.space.Copy(all)
}

// Load implements Node.
func (p *member) Load(page Page) {
	if page.First {
		p.space = keyspace.New(uint64(p.index))
	}
	p.change(page.Data)
	record := append(say(diskPage, page.After.Epoch, page.After.Number), 0, 0)
	if page.First {
		record[17] = 1
	}
	if page.Last {
		record[18] = 1
	}
	p.write(append(record, page.Data...))
	p.written = page.After
}

// NextDeadline implements sim.Process.
func (p *member) NextDeadline() time.Duration { return min(p.askAt, p.machine.NextDeadline()) }

// Handle implements sim.Process.
func (p *member) Handle(e sim.Event) {
	switch e.Kind {
	case sim.EventDatagram:
		p.hear(e.From, e.Data)
	case sim.EventTimer:
		p.timer(e.Token)
	case sim.EventInput:
		if e.Args[0] == "ask" {
			if p.machine.AskForFullSync(time.Hour, 10*p.machine.options.Lease) {
				p.world.asked++
			}
		} else if successor := memberID(int(e.Args[0][0] - '0')); p.machine.HandOver(successor) == nil {
			p.world.handovers++
		}
	}
	if p.host.Now() >= p.askAt {
		p.look()
	}
	p.machine.AnswerUrgentSync(false)
	p.machine.Advance(p.host.Now())
	if committed := min(p.machine.Committed(), p.machine.Applied().Number); committed > p.marked && !p.machine.Incomplete() {
		p.marked = committed
		p.write(say(diskApplied, committed))
	}
	p.release()
	if p.dirty && !p.syncing {
		p.syncing = true
		pause := syncPause
		if p.world.options.Always {
			pause = p.host.DiskLatency()
		}
		p.host.After(pause, syncToken)
	}
}

func (p *member) timer(token uint64) {
	switch slice := p.slices[token]; {
	case token == syncToken:
		p.syncing = false
		p.sync()
		p.machine.Persisted(p.host.Now(), p.written)
	case token == clockToken:
		p.later(p.readBatch)
	case slice != nil:
		delete(p.slices, token)
		slice()
	}
}

func (p *member) hear(from transport.Address, data []byte) {
	switch data[0] {
	case sayReplication:
		for i, address := range p.world.addresses {
			if address == from {
				p.receive(memberID(i), number(data, 0), data[9:])
			}
		}
	case sayState:
		state, err := topology.Decode(data[1:])
		if err != nil {
			panic(err)
		}
		if state.Version > p.state.Version || p.machine.shard.ID.IsZero() {
			p.follow(state)
		}
	case sayOutcome:
		for _, waiting := range p.proposals {
			if waiting.number == number(data, 0) {
				result, err := topology.DecodeResult(data[17:])
				if err != nil {
					panic(err)
				}
				waiting.result, waiting.version = &result, number(data, 1)
			}
		}
		p.settle()
	case sayRequest:
		p.request(from, data)
	}
}

func (p *member) receive(from wire.NodeID, boot uint64, payload []byte) {
	if p.world.bugs.staleEpoch {
		// Treat a deposed primary as the current one.
		if m, err := decodeMessage(payload); err == nil && m.kind != messageState && m.epoch < p.machine.shard.Epoch && m.epoch > 0 && m.kind != messageYield {
			p.obeyStale(from, m)
			return
		}
	}
	if err := p.machine.Receive(p.host.Now(), from, boot, payload); err != nil {
		panic(err)
	}
}

// follow applies a configuration.
func (p *member) follow(state *topology.State) {
	if p.world.bugs.oneShort {
		state = p.world.oneShort(state, memberID(p.index))
	}
	p.state = state
	p.machine.Follow(p.host.Now(), state)
	p.settle()
}

func (p *member) settle() {
	for i := 0; i < len(p.proposals); i++ {
		waiting := p.proposals[i]
		late := p.host.Now() >= waiting.giveUp
		if known := waiting.result != nil && waiting.version <= p.state.Version; !known && !late {
			continue
		} else if p.proposals = append(p.proposals[:i:i], p.proposals[i+1:]...); known {
			waiting.done(*waiting.result, nil)
		} else {
			waiting.done(topology.Result{}, errors.New("outcome unknown"))
		}
		i--
	}
}

// look polls for new configurations and outcomes, and registers this boot.
func (p *member) look() {
	p.askAt = p.host.Now() + pollPause
	known := p.state.Version
	if p.machine.shard.ID.IsZero() {
		known = 0
	}
	p.bus.SendDatagram(p.world.council, say(sayAsk, known))
	p.settle()
	for _, waiting := range p.proposals {
		p.propose(waiting)
	}
	own, _ := p.state.ShardOf(memberID(p.index))
	if node, _ := p.state.Node(memberID(p.index)); node.Boot < p.start.boot && known > 0 && len(p.proposals) == 0 {
		_ = p.Propose(topology.SetBoot{Node: node.ID, Epoch: own.Epoch, Boot: p.start.boot}, func(topology.Result, error) {})
	}
}

// later calls do in a separate event, before which the host may be paused.
func (p *member) later(do func()) {
	p.timers++
	p.slices[p.timers] = do
	p.host.After(p.host.Random("slices").Duration(0, 2*time.Millisecond), p.timers)
}

// request executes the command of a client.
func (p *member) request(from transport.Address, data []byte) {
	r := &request{client: from, number: number(data, 0), confirmed: longAgo}
	if r.number <= p.heard[from] {
		return
	}
	p.heard[from] = r.number
	if p.machine.shard.ID != shardID || !p.machine.Serves() {
		p.reply(r, refused)
		return
	}
	r.term = p.machine.PrimaryTerm()
	key := data[10]
	if data[9] == 'w' {
		if p.machine.WritesPaused() || !p.machine.Enough(1) {
			p.reply(r, refused)
			return
		}
		name := []byte{key}
		mutations := (&keyspace.Mutation{Kind: keyspace.Delete, Slot: slots.Of(name), Key: name}).Append(nil)
		mutations = (&keyspace.Mutation{Kind: keyspace.Set, Slot: slots.Of(name), Key: name, Value: data[11:]}).Append(mutations)
		p.change(mutations)
		at := p.machine.Append(p.host.Now(), mutations, 2)
		p.write(append(say(diskEntry, at.Epoch, at.Number), mutations...))
		p.written = at
		p.lastWrite[key], r.until = at.Number, at.Number
		p.waiting = append(p.waiting, r)
		return
	}
	read := func() {
		if value, ok := p.space.Peek(slots.Of([]byte{key}), []byte{key}); ok {
			var scratch [keyspace.MaxIntegerLength]byte
			r.value = append([]byte{'='}, value.Bytes(&scratch)...)
		}
		if r.until = p.lastWrite[key]; p.world.bugs.dirty { // R3
			r.until = 0
		}
	}
	switch {
	case p.world.bugs.checksFirst:
		p.batch = append(p.batch, func() {
			if read(); p.machine.Leased(p.clock) {
				p.waiting = append(p.waiting, r)
			}
		})
		if len(p.batch) == 1 {
			p.clock = p.host.Now()
			// Makes a pause at this point more likely.
			p.host.After(100*time.Millisecond, clockToken)
		}
	case p.world.strict:
		read()
		r.confirmed = p.host.Now() + 1
		p.machine.Confirm()
		p.waiting = append(p.waiting, r)
	default:
		read()
		p.later(func() {
			if p.machine.PrimaryTerm() != r.term || !p.machine.Leased(p.host.Now()) {
				p.reply(r, refused)
				return
			}
			p.later(func() { p.waiting = append(p.waiting, r) })
		})
	}
}

func (p *member) readBatch() {
	for _, read := range p.batch {
		read()
	}
	p.batch = nil
}

func (p *member) reply(r *request, outcome byte) {
	p.bus.SendDatagram(r.client, append(append(say(sayReply, r.number), outcome), r.value...))
}

// release answers the commands that are committed. It drops those of an earlier term, whose outcome
// is unknown.
func (p *member) release() {
	left := p.waiting[:0]
	for _, r := range p.waiting {
		switch {
		case r.term != p.machine.PrimaryTerm():
		case r.until <= p.machine.Committed() && (r.confirmed == longAgo || p.machine.confirmed() >= r.confirmed):
			p.reply(r, answered)
		default:
			left = append(left, r)
		}
	}
	p.waiting = left
}

func (p *member) String() string {
	return fmt.Sprintf("%v%d keys, %x", p.machine, p.space.Len(), binary.BigEndian.AppendUint64(nil, p.space.Digest()))
}

// obeyStale acknowledges a message from the primary of an old epoch.
func (p *member) obeyStale(from wire.NodeID, m message) {
	answer := message{kind: messageState, epoch: m.epoch, stamp: m.stamp, since: p.start.since, moves: p.machine.moves, matched: true, syncID: m.syncID, pages: m.pages, match: m.after.Number}
	if m.kind == messageEntries {
		_ = eachEntry(m.after, m.data, func(e Entry) { answer.match = e.Number })
	}
	answer.durable, answer.applied, answer.end = answer.match, m.after, m.after
	p.Send(from, answer.append(nil))
}
