package consensus

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"
	"pgregory.net/rapid"

	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/internal/testing/longtest"
)

// drawMessage draws a raft message that is well formed but usually nonsense.
func drawMessage(t *rapid.T, from, to uint64) *pb.Message {
	number := func(label string) *uint64 {
		return new(rapid.OneOf(rapid.Uint64Range(0, 20), rapid.Uint64Range(0, MaxIndex)).Draw(t, label))
	}
	m := &pb.Message{
		Type: pb.MessageType(rapid.IntRange(0, 24).Draw(t, "type")).Enum(), From: new(from), To: new(to), Term: number("term"),
		LogTerm: number("log term"), Index: number("index"), Commit: number("commit"), Reject: new(rapid.Bool().Draw(t, "reject")),
		RejectHint: number("hint"),
	}
	switch rapid.IntRange(0, 3).Draw(t, "context") {
	case 0:
		m.Context = rapid.SliceOfN(rapid.Byte(), 8, 8).Draw(t, "bytes")
	case 1:
		m.Context = []byte(transferContext)
	}
	for i := range rapid.IntRange(0, 3).Draw(t, "entries") {
		e := &pb.Entry{
			Term: number("entry term"), Index: new(m.GetIndex() + 1 + uint64(i)), Type: pb.EntryNormal.Enum(),
			Data: rapid.SliceOfN(rapid.Byte(), 0, 40).Draw(t, "data"),
		}
		if rapid.Bool().Draw(t, "members") {
			e.Type, e.Data = pb.EntryConfChangeV2.Enum(), drawChange(t)
		}
		m.Entries = append(m.Entries, e)
	}
	return m
}

func drawChange(t *rapid.T) []byte {
	change := &pb.ConfChangeV2{}
	for range rapid.IntRange(0, 4).Draw(t, "changes") {
		kind := pb.ConfChangeType(rapid.IntRange(0, 3).Draw(t, "change"))
		change.Changes = append(change.Changes, singleChange(kind, rapid.Uint64Range(0, 6).Draw(t, "of")))
	}
	if rapid.Bool().Draw(t, "with members") {
		change.Context = appendMembers(nil, []Member{{ID: rapid.Uint64Range(1, 8).Draw(t, "id"), Node: nodeID(rapid.IntRange(0, 8).Draw(t, "node"))}})
	}
	_, data, err := pb.MarshalConfChange(change)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// makePlausible leaves a message only the fields of its type, with numbers near those of its receiver.
func makePlausible(t *rapid.T, m *pb.Message, receiver *Machine) {
	m.Type = rapid.SampledFrom(slices.Sorted(maps.Keys(messageFields))).Draw(t, "known type").Enum()
	used, last := messageFields[m.GetType()], receiver.durable.log.last()
	limited := func(isUsed bool, number, limit uint64) *uint64 {
		if !isUsed {
			limit = 0
		}
		return new(min(number, limit))
	}
	m.Term = new(max(receiver.term, 1) - 1 + m.GetTerm()%3)
	m.LogTerm = limited(used.logTerm, m.GetLogTerm(), receiver.term)
	m.Index = limited(used.index, m.GetIndex(), last)
	m.Commit = limited(used.commit, m.GetCommit(), last+uint64(len(m.Entries)))
	m.Reject = new(used.reject && m.GetReject())
	m.RejectHint = limited(m.GetReject(), m.GetRejectHint(), last)
	if !used.context {
		m.Context = nil
	}
	if !used.entries {
		m.Entries = nil
	}
	for i, e := range m.Entries {
		e.Term = m.Term
		e.Index = new(m.GetIndex() + 1 + uint64(i))
	}
}

// A message with arbitrary fields is either accepted or rejected with a typed error. Raft never
// panics, and the machine passes Check afterwards. Most of the messages are made plausible,
// because the rest are rejected early.
func TestNoMessageMakesRaftPanic(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		g := newTestGroup(3, 1, smallConfig(), nil)
		g.run(time.Second, nil)
		for range rapid.IntRange(1, 20).Draw(t, "messages") {
			h := g.hosts[rapid.IntRange(0, 2).Draw(t, "to")]
			from := (h.index + rapid.IntRange(1, 2).Draw(t, "from")) % 3
			to := h.machine.durable.id
			if rapid.IntRange(0, 3).Draw(t, "new ID") == 3 {
				to += MaxVoters
			}
			message := drawMessage(t, uint64(from+1), to)
			if rapid.IntRange(0, 3).Draw(t, "plausible") < 3 {
				makePlausible(t, message, h.machine)
			}
			p := packet{kind: packetRaft, from: uint64(from + 1), to: to, raft: message}
			err := h.machine.Receive(g.now, nodeID(from), p.append(nil))
			var refusal *Error
			var unreadable *wire.Error
			if err != nil && !errors.As(err, &refusal) && !errors.As(err, &unreadable) {
				t.Fatal(err)
			}
			if rapid.IntRange(0, 2).Draw(t, "more in this step") == 2 {
				continue
			}
			out := h.machine.Take()
			if len(out.Records) > 0 {
				h.machine.Persisted(g.now, out.Records[len(out.Records)-1].Position)
				h.machine.Take()
			}
			if err := h.machine.Check(); err != nil {
				t.Fatal(err)
			}
			h.machine.Advance(g.now)
		}
	})
}

// Raft can restore every configuration that checkConf accepts.
func TestConfigurationsThatRaftRestores(t *testing.T) {
	longtest.FixRapidCases(t)
	accepted := 0
	rapid.Check(t, func(t *rapid.T) {
		ids := func(label string) []uint64 {
			return rapid.SliceOfNDistinct(rapid.Uint64Range(1, 6), 0, 3, rapid.ID[uint64]).Draw(t, label)
		}
		conf := &pb.ConfState{Voters: ids("voters"), Learners: ids("learners"), AutoLeave: new(rapid.Bool().Draw(t, "auto-leave"))}
		if rapid.Bool().Draw(t, "joint") {
			conf.VotersOutgoing, conf.LearnersNext = ids("outgoing"), ids("next")
		}
		if checkConf(conf) != nil || len(conf.GetVoters()) == 0 {
			return
		}
		accepted++
		snapshot := emptySnapshot()
		snapshot.Metadata.ConfState, snapshot.Metadata.Index, snapshot.Metadata.Term = conf, new(uint64(3)), new(uint64(1))
		g := newGroup()
		g.nextID = 9
		var added []Member
		for id := range uint64(7) {
			if inConf(conf, id) {
				added = append(added, Member{ID: id, Node: nodeID(int(id))})
			}
		}
		g.change(conf, added)
		snapshot.Data = appendBody(nil, g, &list{})
		d := newDurable(0)
		d.id, d.log.hard = 1, &pb.HardState{Term: new(uint64(1)), Vote: new(uint64(0)), Commit: new(uint64(3))}
		d.log.install(snapshot)
		m, err := New(DefaultConfig(), 0, nodeID(1), &list{}, newTestGroup(1, 1, DefaultConfig(), nil).source, [][]byte{d.checkpointRecord()})
		if err != nil {
			t.Fatal(err)
		}
		m.Take()
		if err := m.Check(); err != nil {
			t.Fatal(err)
		}
	})
	if accepted == 0 {
		t.Error("no configuration was accepted")
	}
}

func TestInvalidRequestsAreRejected(t *testing.T) {
	g := newTestGroup(3, 1, DefaultConfig(), nil)
	g.run(time.Second, nil)
	leader, follower := g.hosts[0].machine, g.hosts[1].machine
	term := leader.term
	message := func(kind pb.MessageType, change func(m *pb.Message)) *pb.Message {
		m := &pb.Message{Type: kind.Enum(), From: new(uint64(2)), To: new(uint64(1)), Term: new(term)}
		if change != nil {
			change(m)
		}
		return m
	}
	raftPacket := func(m *pb.Message) *packet { return &packet{kind: packetRaft, from: 2, to: 1, raft: m} }
	for name, c := range map[string]struct {
		p    *packet
		from int
		want ErrorKind
	}{
		"generation":      {&packet{kind: packetAsk, generation: 7}, 1, WrongGeneration},
		"own id":          {&packet{kind: packetAsk}, 0, FromSelf},
		"raft id":         {raftPacket(message(pb.MsgHeartbeatResp, nil)), 2, Impostor},
		"another raft ID": {&packet{kind: packetRaft, from: 2, to: 9, raft: message(pb.MsgVote, nil)}, 1, NotForUs},
		"unknown":         {&packet{kind: packetRaft, from: 8, to: 1, raft: message(pb.MsgAppResp, nil)}, 5, UnknownSender},
		"local message":   {raftPacket(message(pb.MsgHup, nil)), 1, UnexpectedType},
		"term 0":          {raftPacket(message(pb.MsgVote, func(m *pb.Message) { m.Term = new(uint64(0)) })), 1, BadTerm},
		"end of terms":    {raftPacket(message(pb.MsgVote, func(m *pb.Message) { m.Term = new(uint64(MaxIndex)) })), 1, BadTerm},
		"beyond the log":  {raftPacket(message(pb.MsgAppResp, func(m *pb.Message) { m.Index = new(uint64(99)) })), 1, BadIndex},
		"unknown context": {raftPacket(message(pb.MsgHeartbeatResp, func(m *pb.Message) { m.Context = []byte{9} })), 1, BadContext},
		"commit too high": {raftPacket(message(pb.MsgHeartbeat, func(m *pb.Message) { m.Commit = new(uint64(99)) })), 1, BadIndex},
		"falling terms": {raftPacket(message(pb.MsgApp, func(m *pb.Message) {
			m.Index, m.LogTerm = new(uint64(6)), new(uint64(2))
			m.Entries = []*pb.Entry{{Term: new(uint64(1)), Index: new(uint64(7)), Type: pb.EntryNormal.Enum()}}
		})), 1, BadTerm},
		"malformed change": {raftPacket(message(pb.MsgApp, func(m *pb.Message) {
			m.Entries = []*pb.Entry{{Term: new(term), Index: new(uint64(1)), Type: pb.EntryConfChangeV2.Enum(), Data: []byte{255}}}
		})), 1, BadConfiguration},
		"empty chunk":       {&packet{kind: packetChunk, from: 2, to: 1, term: term, index: 9, total: 10}, 1, BadChunk},
		"unreadable":        {&packet{kind: packetChunk, from: 2, to: 1, term: term, index: 9, total: 1, data: []byte{1}}, 1, BadState},
		"forged commit":     {&packet{kind: packetCommitted, from: 2, term: term, index: 9}, 2, Impostor},
		"gone for other ID": {&packet{kind: packetGone, to: 7}, 1, NotForUs},
		"long proposal":     {&packet{kind: packetPropose, base: 3, data: make([]byte, DefaultConfig().MaxProposal+1)}, 1, BadProposal},
	} {
		before, refused := leader.String(), leader.Refused()
		err := leader.Receive(g.now, nodeID(c.from), c.p.append(nil))
		var refusal *Error
		if !errors.As(err, &refusal) || refusal.Kind != c.want {
			t.Errorf("%s: %v, want %v", name, err, &Error{Kind: c.want})
			continue
		}
		if leader.Refused()[c.want] != refused[c.want]+1 || leader.String() != before {
			t.Errorf("%s: counted %d, and the machine is\n%swas\n%s", name, leader.Refused()[c.want], leader, before)
		}
	}
	if err := follower.Propose(g.now, proposalID(1), make([]byte, DefaultConfig().MaxProposal+1)); err != ErrTooLarge {
		t.Error(err)
	}
	for i := range DefaultConfig().MaxPending {
		if err := follower.Propose(g.now, proposalID(i), nil); err != nil {
			t.Fatal(err)
		}
	}
	if err := follower.Propose(g.now, proposalID(5000), nil); err != ErrBusy {
		t.Error(err)
	}
	if text := fmt.Sprint(ErrorKind(200)); text != "unknown consensus error 200" {
		t.Error(text)
	}
}

func TestCheckpointRemembersOnlyAppliedAndRecentProposals(t *testing.T) {
	const applied = 2 * Window
	for _, c := range []struct {
		oldest, newest uint64
		valid          bool
	}{{Window, applied, true}, {Window - 1, applied, false}, {applied, applied + 1, false}} {
		d, g := initialState(DefaultConfig(), []wire.NodeID{nodeID(0)}, nodeID(0), &list{})
		g.recent = []appliedProposal{{id: proposalID(1), index: c.oldest}, {id: proposalID(2), index: c.newest}}
		snapshot := d.log.snapshot
		snapshot.Metadata.Index = new(uint64(applied))
		snapshot.Data = appendBody(nil, g, &list{})
		if _, _, err := readBody(snapshot, DefaultConfig().MaxState); (err == nil) != c.valid {
			t.Errorf("proposals %d and %d in a checkpoint of index %d: %v", c.oldest, c.newest, applied, err)
		}
	}
}

// newFollower returns the founder with raft ID 1 of a group of three.
func newFollower(t *testing.T) *Machine {
	t.Helper()
	record := FoundingRecord(smallConfig(), []wire.NodeID{nodeID(0), nodeID(1), nodeID(2)}, nodeID(0), &list{})
	m, err := New(smallConfig(), 0, nodeID(0), &list{}, newTestGroup(1, 1, smallConfig(), nil).source, [][]byte{record})
	if err != nil {
		t.Fatal(err)
	}
	return m
}

func TestHeartbeatCannotCommitEntriesThatWereJustReplaced(t *testing.T) {
	entries := func(term uint64, count int) packet {
		return packet{kind: packetRaft, raft: &pb.Message{
			Type: pb.MsgApp.Enum(), Term: &term, Index: new(uint64(1)), LogTerm: new(uint64(1)),
			Entries: slices.Repeat([]*pb.Entry{{Term: &term}}, count),
		}}
	}
	heartbeat := func(commit uint64) packet {
		return packet{kind: packetRaft, raft: &pb.Message{Type: pb.MsgHeartbeat.Enum(), Term: new(uint64(3)), Commit: &commit}}
	}
	snapshot := newFollower(t).durable.log.snapshot
	snapshot.Metadata.Index = new(uint64(2))
	snapshot.Metadata.Term = new(uint64(3))
	body := appendSnapshot(nil, snapshot)

	for name, c := range map[string]struct {
		before   packet
		replaces bool
	}{
		"an entry of a later term": {entries(3, 1), true},
		"a snapshot":               {packet{kind: packetChunk, term: 3, index: 2, total: uint64(len(body)), data: body}, true},
		"a repeated entry":         {entries(2, 1), false},
		"a former leader's entry":  {entries(1, 1), false},
	} {
		m := newFollower(t)
		receive := func(p packet) error {
			p.from = 2
			p.to = 1
			return m.Receive(0, nodeID(1), p.append(nil))
		}
		mustAccept := func(p packet) {
			t.Helper()
			if err := receive(p); err != nil {
				t.Fatalf("after %s: %v", name, err)
			}
		}
		mustAccept(entries(2, 3))
		m.Take()
		mustAccept(c.before)
		mustAccept(heartbeat(1))
		if err := receive(heartbeat(4)); (err != nil) != c.replaces {
			t.Errorf("after %s, a heartbeat that commits the former log gives %v", name, err)
		}
		m.Take()
		mustAccept(heartbeat(2))
	}
}

func TestLogHasNoEntryOfTermZero(t *testing.T) {
	for term := range uint64(2) {
		log := entryLog{hard: &pb.HardState{Term: &term}, entries: []*pb.Entry{{Index: new(uint64(1)), Term: &term}}}
		if err := log.check(); (err == nil) != (term > 0) {
			t.Errorf("an entry of term %d: %v", term, err)
		}
	}
}

// A checkpoint stores the next raft ID, which must therefore stay in range.
func TestChangeCannotUseUpTheRaftIDs(t *testing.T) {
	change := &pb.ConfChangeV2{Changes: []*pb.ConfChangeSingle{{Type: pb.ConfChangeAddNode.Enum(), NodeId: new(uint64(2))}}}
	for _, id := range []uint64{MaxIndex - 1, MaxIndex} {
		if accepted := newFollower(t).group.accepts(change, []Member{{ID: id, Node: nodeID(5)}}); accepted != (id < MaxIndex) {
			t.Errorf("a member with ID %d: accepted is %v", id, accepted)
		}
	}
}
