package consensus

import (
	"slices"
	"testing"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"
)

// slowVoter is the third of three voters. Its disk syncs only when the test says so.
type slowVoter struct {
	*Machine
	t *testing.T
}

func newSlowVoter(t *testing.T) slowVoter {
	g := newTestGroup(3, 1, DefaultConfig(), nil)
	g.run(time.Second, nil)
	return slowVoter{g.hosts[2].machine, t}
}

// deliver delivers a message of a member, and returns the types of the raft messages that follow.
func (v slowVoter) deliver(from uint64, message *pb.Message) []pb.MessageType {
	v.t.Helper()
	message.From = &from
	message.To = new(v.ID())
	p := packet{kind: packetRaft, from: from, to: v.ID(), raft: message}
	if err := v.Receive(v.now, nodeID(int(from)-1), p.append(nil)); err != nil {
		v.t.Fatal(err)
	}
	return v.sent()
}

func (v slowVoter) sync() []pb.MessageType {
	v.Persisted(v.now, v.appended)
	return v.sent()
}

func (v slowVoter) sent() (types []pb.MessageType) {
	for _, send := range v.Take().Sends {
		if p, err := decodePacket(send.Payload); err == nil && p.kind == packetRaft {
			types = append(types, p.raft.GetType())
		}
	}
	return types
}

// campaign makes the leader hand its role to the voter.
func (v slowVoter) campaign() []pb.MessageType {
	return v.deliver(1, &pb.Message{Type: pb.MsgTimeoutNow.Enum(), Term: new(v.term)})
}

func TestCandidateLeadsOnlyOnceItsTermIsDurable(t *testing.T) {
	v := newSlowVoter(t)
	if sent := v.campaign(); !slices.Contains(sent, pb.MsgVote) {
		t.Fatalf("before its sync the candidate sends %v", sent)
	}
	for _, from := range []uint64{1, 2} {
		if sent := v.deliver(from, &pb.Message{Type: pb.MsgVoteResp.Enum(), Term: new(v.term)}); len(sent) > 0 || v.Role() != Candidate {
			t.Fatalf("before its sync the node is %v, and sends %v", v.Role(), sent)
		}
	}
	if sent := v.sync(); v.Role() != Leader || !slices.Contains(sent, pb.MsgApp) {
		t.Errorf("after its sync the node is %v, and sends %v", v.Role(), sent)
	}
}

func TestCandidateAsksOnlyWithADurableLog(t *testing.T) {
	v := newSlowVoter(t)
	end := v.logEnd()
	v.deliver(1, &pb.Message{
		Type: pb.MsgApp.Enum(), Term: new(v.term), Index: &end.index, LogTerm: &end.term,
		Entries: []*pb.Entry{{Term: new(v.term), Index: new(end.index + 1)}},
	})
	if sent := v.campaign(); v.Role() != Candidate || slices.Contains(sent, pb.MsgVote) {
		t.Fatalf("with an unsynced entry the node is %v, and sends %v", v.Role(), sent)
	}
	if sent := v.sync(); !slices.Contains(sent, pb.MsgVote) {
		t.Errorf("after its sync the candidate sends %v", sent)
	}
}

func TestVoteForTheSameNodeInANewTermRestartsTheTimer(t *testing.T) {
	v := newSlowVoter(t)
	end := v.logEnd()
	for range 2 {
		v.Advance(v.election.forgetAt)
		v.deliver(2, &pb.Message{Type: pb.MsgVote.Enum(), Term: new(v.term + 1), Index: &end.index, LogTerm: &end.term})
		if sent := v.sync(); !slices.Contains(sent, pb.MsgVoteResp) || v.election.campaignAt < v.now+v.config.ElectionTimeout {
			t.Fatalf("at %v the voter sends %v, and will campaign at %v", v.now, sent, v.election.campaignAt)
		}
		v.election.forgetAt = v.election.campaignAt - 1
	}
}
