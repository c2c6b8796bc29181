package consensus

import (
	"bytes"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/ember-cluster/ember/core/wire"
)

// Release 0.8.0 accepts only the entry types 0 and 2, and the packet kinds up to packetVoters.
func TestUnskippableProposalHasKindsOfItsOwn(t *testing.T) {
	id := ProposalID{15: 1}.Unskippable()

	entry := &pb.Entry{Term: new(uint64(1)), Type: pb.EntryNormal.Enum(), Data: appendProposal(nil, id, 1, []byte("x"))}
	encoded := appendEntries(nil, []*pb.Entry{entry})
	const typeAt = 2
	if kind := pb.EntryType(encoded[typeAt]); kind == pb.EntryNormal || kind == pb.EntryConfChangeV2 {
		t.Errorf("the entry is encoded as %v", kind)
	}
	r := wire.NewReader(encoded)
	read := readEntries(&r, 1, 1)
	if r.Finish() != nil || read[0].GetType() != pb.EntryNormal || !bytes.Equal(read[0].GetData(), entry.GetData()) {
		t.Errorf("read %v: %v", read, r.Err())
	}

	forwarded := (&packet{kind: packetPropose, generation: 1, id: id, base: 1}).append(nil)
	if kind := packetKind(forwarded[0]); kind <= packetVoters {
		t.Errorf("the forwarded proposal has the kind %d", kind)
	}
	if p, err := decodePacket(forwarded); err != nil || p.kind != packetPropose || p.id != id {
		t.Errorf("decoded %+v: %v", p, err)
	}
}
