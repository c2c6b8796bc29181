package consensus

import (
	"bytes"

	pb "go.etcd.io/raft/v3/raftpb"
)

// A state machine skips a proposal that it cannot decode. That is harmless for a malformed one, which all
// nodes skip. But a node of release 0.8.0 or earlier that skipped a valid one would go on with a state of its own.
//
// Such a node never gets an unskippable proposal. Wherever one is encoded, in a forwarded proposal, an append
// or a log record, it has a kind that those releases reject. So they do not append it as leaders, do not
// acknowledge it or any later entry as followers, and do not open a log that has it.
const (
	// unskippableTag begins the ID of such a proposal, and so the data of its entry.
	unskippableTag = "\xffno-skip"
	// entryUnskippable stands for pb.EntryNormal in the encoding of its entry.
	entryUnskippable = 0x80
)

// Unskippable returns the ID for a proposal that is valid although release 0.8.0 cannot decode it, and
// that is made while a member may still run that release.
func (id ProposalID) Unskippable() ProposalID {
	copy(id[:], unskippableTag)
	return id
}

// isUnskippable reports whether a proposal's ID, or the data of its entry, has the tag.
func isUnskippable(id []byte) bool { return bytes.HasPrefix(id, []byte(unskippableTag)) }

// encodedType returns the byte that encodes an entry's type.
func encodedType(kind pb.EntryType, data []byte) byte {
	if kind == pb.EntryNormal && isUnskippable(data) {
		return entryUnskippable
	}
	return byte(kind)
}

// encodedKind returns the byte that encodes a packet's kind.
func (p *packet) encodedKind() packetKind {
	if p.kind == packetPropose && isUnskippable(p.id[:]) {
		return packetProposeUnskippable
	}
	return p.kind
}
