package consensus

import (
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/ember-cluster/ember/core/wire"
)

// packetKind is the type of a message.
type packetKind uint8

const (
	packetRaft      packetKind = iota + 1 // a raft message
	packetChunk                           // a chunk of a snapshot
	packetChunkAck                        // requests the next chunk
	packetLeaving                         // asks for confirmation of the sender's removal
	packetGone                            // the receiver's raft ID has been removed
	packetPropose                         // forwards a proposal to the leader
	packetResult                          // the result of a proposal
	packetAsk                             // asks for the leader
	packetHint                            // names the leader
	_                                     // reserved
	_                                     // reserved
	packetCommitted                       // the commit index, from a removed member
	packetAskVoters                       // asks for the voters, from a restored member
	packetVoters                          // names the voters

	// packetProposeUnskippable stands for packetPropose in the encoding of an unskippable proposal.
	packetProposeUnskippable packetKind = 0x80
)

// packet is a message between two nodes. It starts with its kind (1 byte) and the generation.
// Numbers are uvarints, and sizes in bytes are in parentheses.
//
//	raft        from, to (raft IDs), type (1), term, log term, index, commit, reject (1),
//	            reject hint, context (length and bytes), entries (see appendEntries; the
//	            first is at index+1)
//	chunk       from, to, term, index of the snapshot, total bytes, offset, data (the rest)
//	chunk ack   from, to, index of the snapshot, offset
//	leaving     from
//	gone        to, applied index, voters (count; 20 each)
//	propose     ID (16), base, data (the rest)
//	result      ID (16), index, result (length and bytes)
//	ask
//	hint        leader (20, zero if unknown), commit
//	committed   from, term and index of the entry
//	ask voters
//	voters      term and index of the last entry, applied index, voters (as in gone)
type packet struct {
	kind       packetKind
	generation uint64
	from, to   uint64
	raft       *pb.Message

	term, index, total, offset uint64
	id                         ProposalID
	base                       uint64
	node                       wire.NodeID
	nodes                      []wire.NodeID
	end                        logEnd
	data                       []byte
}

const maxContext = len(transferContext)

func (p *packet) append(dst []byte) []byte {
	dst = append(dst, byte(p.encodedKind()))
	dst = wire.AppendUvarint(dst, p.generation)
	numbers := func(values ...uint64) {
		for _, v := range values {
			dst = wire.AppendUvarint(dst, v)
		}
	}
	switch p.kind {
	case packetRaft:
		numbers(p.from, p.to)
		dst = appendRaftMessage(dst, p.raft)
	case packetChunk:
		numbers(p.from, p.to, p.term, p.index, p.total, p.offset)
		dst = append(dst, p.data...)
	case packetChunkAck:
		numbers(p.from, p.to, p.index, p.offset)
	case packetLeaving:
		numbers(p.from)
	case packetGone:
		numbers(p.to, p.index)
		dst = appendVoters(dst, p.nodes)
	case packetVoters:
		numbers(p.end.term, p.end.index, p.index)
		dst = appendVoters(dst, p.nodes)
	case packetPropose:
		dst = append(dst, p.id[:]...)
		numbers(p.base)
		dst = append(dst, p.data...)
	case packetResult:
		dst = append(dst, p.id[:]...)
		numbers(p.index)
		dst = wire.AppendPrefixed(dst, p.data)
	case packetHint:
		dst = append(dst, p.node[:]...)
		numbers(p.index)
	case packetCommitted:
		numbers(p.from, p.term, p.index)
	}
	return dst
}

// decodePacket accepts exactly what append writes. The result does not alias data.
func decodePacket(data []byte) (*packet, error) {
	r := wire.NewReader(data)
	p := &packet{kind: packetKind(r.Uint8()), generation: r.Uvarint()}
	switch p.kind {
	case packetRaft:
		p.from = readBounded(&r)
		p.to = readBounded(&r)
		p.raft = readRaftMessage(&r, p.from, p.to)
	case packetChunk:
		p.from = readBounded(&r)
		p.to = readBounded(&r)
		p.term = readBounded(&r)
		p.index = readBounded(&r)
		p.total = readBounded(&r)
		p.offset = readBounded(&r)
		p.data = slices.Clone(r.Bytes(r.Len()))
	case packetChunkAck:
		p.from = readBounded(&r)
		p.to = readBounded(&r)
		p.index = readBounded(&r)
		p.offset = readBounded(&r)
	case packetLeaving:
		p.from = readBounded(&r)
	case packetGone:
		p.to = readBounded(&r)
		p.index = readBounded(&r)
		p.nodes = readVoters(&r)
	case packetVoters:
		p.end.term = readBounded(&r)
		p.end.index = readBounded(&r)
		p.index = readBounded(&r)
		p.nodes = readVoters(&r)
	case packetPropose, packetProposeUnskippable:
		encoded := p.kind
		p.kind = packetPropose
		copy(p.id[:], r.Bytes(len(p.id)))
		if encoded != p.encodedKind() {
			r.Fail(wire.Malformed)
		}
		p.base = readBounded(&r)
		p.data = slices.Clone(r.Bytes(r.Len()))
	case packetResult:
		copy(p.id[:], r.Bytes(len(p.id)))
		p.index = readBounded(&r)
		p.data = slices.Clone(r.Prefixed(MaxResult))
	case packetAsk, packetAskVoters:
	case packetHint:
		p.node = r.NodeID()
		p.index = readBounded(&r)
	case packetCommitted:
		p.from = readBounded(&r)
		p.term = readBounded(&r)
		p.index = readBounded(&r)
	default:
		r.Fail(wire.BadVersion)
	}
	if err := r.Finish(); err != nil {
		return nil, err
	}
	return p, nil
}

func appendVoters(dst []byte, voters []wire.NodeID) []byte {
	dst = wire.AppendUvarint(dst, uint64(len(voters)))
	for _, node := range voters {
		dst = append(dst, node[:]...)
	}
	return dst
}

func readVoters(r *wire.Reader) (voters []wire.NodeID) {
	for range r.Count(maxVotersToAsk, len(wire.NodeID{})) {
		voters = append(voters, r.NodeID())
	}
	return voters
}

func appendRaftMessage(dst []byte, message *pb.Message) []byte {
	dst = append(dst, byte(message.GetType()))
	for _, v := range [...]uint64{message.GetTerm(), message.GetLogTerm(), message.GetIndex(), message.GetCommit()} {
		dst = wire.AppendUvarint(dst, v)
	}
	dst = wire.AppendBool(dst, message.GetReject())
	dst = wire.AppendUvarint(dst, message.GetRejectHint())
	dst = wire.AppendPrefixed(dst, message.GetContext())
	return appendEntries(dst, message.GetEntries())
}

// decodedMessage holds a raft message and the values that its pointer fields refer to, in one
// allocation.
type decodedMessage struct {
	message                                            pb.Message
	kind                                               pb.MessageType
	from, to, term, logTerm, index, commit, rejectHint uint64
	reject                                             bool
}

func readRaftMessage(r *wire.Reader, from, to uint64) *pb.Message {
	d := &decodedMessage{kind: pb.MessageType(r.Uint8()), from: from, to: to}
	d.term = readBounded(r)
	d.logTerm = readBounded(r)
	d.index = readBounded(r)
	d.commit = readBounded(r)
	d.reject = r.Bool()
	d.rejectHint = readBounded(r)
	message := &d.message
	message.Type = &d.kind
	message.From = &d.from
	message.To = &d.to
	message.Term = &d.term
	message.LogTerm = &d.logTerm
	message.Index = &d.index
	message.Commit = &d.commit
	message.Reject = &d.reject
	message.RejectHint = &d.rejectHint
	if context := r.Prefixed(maxContext); len(context) > 0 {
		message.Context = slices.Clone(context)
	}
	message.Entries = readEntries(r, message.GetIndex()+1, maxPayload/minEntryBytes)
	return message
}
