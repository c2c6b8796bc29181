package wire

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"strconv"
)

// Kind identifies the type of an envelope's payload.
type Kind uint8

const (
	// KindGossip is a gossip message.
	KindGossip Kind = 1
	// KindPublish carries a PUBLISH or SPUBLISH to the subscribers on other nodes.
	KindPublish Kind = 2
	// KindConsensus is a raft message of the group that commits the configuration.
	KindConsensus Kind = 3
	// KindConfiguration requests or delivers a newer configuration.
	KindConfiguration Kind = 4
	// KindMeet is a message between nodes of different clusters, one of which is joining the other.
	KindMeet Kind = 5
	// KindSlot is a request to another member, such as to finish a slot's migration, or its
	// response.
	KindSlot Kind = 6
	// KindDiscovery is a message about the addresses at which members can be reached.
	KindDiscovery Kind = 7
	// KindAddressed is a raft message preceded by the receiver's ID.
	KindAddressed Kind = 8
	// KindMigration transfers slots and their keys to a new owner.
	KindMigration Kind = 9
	// KindReplication is a message between a shard's primary and its replicas.
	KindReplication Kind = 10
	// KindLibrary carries a function library to a migration's target.
	KindLibrary Kind = 11
	// KindOffset carries a shard's replication offset to a node of another shard.
	KindOffset Kind = 12
	// KindSentinel carries a node's Sentinel ports to the other members of its shard.
	KindSentinel Kind = 13
	// KindScript carries a cached script from a deposed primary to its successor.
	KindScript Kind = 14
	// KindClock carries a node's wall time to another member.
	KindClock Kind = 15
)

var kindNames = [...]string{
	KindGossip: "gossip", KindPublish: "publish", KindConsensus: "consensus", KindConfiguration: "configuration", KindMeet: "meet", KindSlot: "slot",
	KindDiscovery: "whereabouts", KindAddressed: "consensus", KindMigration: "migration", KindReplication: "replication", KindLibrary: "library",
	KindOffset: "offset", KindSentinel: "sentinel", KindScript: "script", KindClock: "clock",
}

// String returns the kind's name.
func (k Kind) String() string {
	if k > 0 && int(k) < len(kindNames) {
		return kindNames[k]
	}
	return "kind " + strconv.Itoa(int(k))
}

// Sizes in bytes, header included.
const (
	// Overhead is the size of an envelope without payload.
	Overhead = 100
	// MaxDatagram is the largest envelope in a datagram. It fits in an Ethernet frame with room for
	// tunnel headers, so it is never fragmented.
	MaxDatagram = 1400
	// MaxFrame is the largest envelope on a stream.
	MaxFrame = 1 << 20
)

// Field offsets; see the package documentation.
const (
	magic   = "EMBR"
	version = 2

	atVersion  = 4
	atKind     = 5
	atReserved = 6
	atLength   = 8
	atCluster  = 12
	atSender   = 28
	atBoot     = 48
	atStamp    = 56
	atTag      = 80
	atChecksum = 96
)

// These fail to compile if the fields overlap or the checksum does not fit in the header.
const (
	_ = uint(atSender-atCluster-len(ClusterID{})) + uint(atBoot-atSender-len(NodeID{})) + uint(atTag-atStamp-stampSize)
	_ = uint(Overhead-atChecksum-4) + uint(MaxDatagram-Overhead) + uint(MaxFrame-MaxDatagram)
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Envelope is one message between nodes.
type Envelope struct {
	Kind    Kind
	Cluster ClusterID // the sender's cluster
	Sender  NodeID
	Boot    uint64 // the sender's boot number, incremented at each start
	Stamp   Stamp  // identifies the configuration that the sender has applied
	Payload []byte // at most MaxFrame-Overhead bytes
}

// Append appends the envelope's binary form. It panics if the payload is larger than a frame can
// carry.
func (e *Envelope) Append(dst []byte) []byte {
	if len(e.Payload) > MaxFrame-Overhead {
		panic(fmt.Sprintf("wire: payload of %d bytes in a frame of at most %d", len(e.Payload), MaxFrame))
	}
	start := len(dst)
	dst = append(dst, magic...)
	dst = append(dst, version, byte(e.Kind), 0, 0)
	dst = AppendUint32(dst, uint32(len(e.Payload)))
	dst = append(dst, e.Cluster[:]...)
	dst = append(dst, e.Sender[:]...)
	dst = AppendUint64(dst, e.Boot)
	dst = e.Stamp.Append(dst)
	dst = append(dst, make([]byte, Overhead-atTag)...)
	dst = append(dst, e.Payload...)
	whole := dst[start:]
	binary.BigEndian.PutUint32(whole[atChecksum:], checksum(whole))
	return dst
}

// Open decodes the envelope at the start of data, which may be followed by others. There are three
// outcomes:
//
//   - size > 0: the envelope is data[:size]. Its payload aliases data.
//   - size == 0 and no error: the envelope is incomplete. On a stream, call again with more data.
//     For datagrams, use OpenDatagram.
//   - an *Error: the rest of the stream cannot be trusted.
//
// Open rejects a payload above maxPayload bytes as soon as its length field has arrived.
func Open(data []byte, maxPayload int) (e Envelope, size int, err error) {
	length, err := checkHeader(data, maxPayload)
	if err != nil || len(data) < Overhead || len(data)-Overhead < length {
		return Envelope{}, 0, err
	}
	size = Overhead + length
	whole := data[:size:size]
	if binary.BigEndian.Uint32(whole[atChecksum:]) != checksum(whole) {
		return Envelope{}, 0, &Error{Kind: BadChecksum, Offset: atChecksum}
	}
	if err := checkReservedBytes(whole); err != nil {
		return Envelope{}, 0, err
	}
	return Envelope{
		Kind:    Kind(whole[atKind]),
		Cluster: ClusterID(whole[atCluster:atSender]),
		Sender:  NodeID(whole[atSender:atBoot]),
		Boot:    binary.BigEndian.Uint64(whole[atBoot:]),
		Stamp:   stampAt(whole[atStamp:]),
		Payload: whole[Overhead:],
	}, size, nil
}

// KindOf returns the kind of an envelope made by Append, without validating it. It returns 0 if the
// header is incomplete.
func KindOf(envelope []byte) Kind {
	if len(envelope) < Overhead {
		return 0
	}
	return Kind(envelope[atKind])
}

// OpenDatagram reads a datagram, which must be one whole envelope and nothing else.
func OpenDatagram(data []byte) (Envelope, error) {
	e, size, err := Open(data, MaxDatagram-Overhead)
	switch {
	case err != nil:
		return Envelope{}, err
	case size == 0:
		return Envelope{}, &Error{Kind: Truncated, Offset: len(data)}
	case size < len(data):
		return Envelope{}, &Error{Kind: Trailing, Offset: size}
	}
	return e, nil
}

// checkHeader validates as much of the header as has arrived, so that a stream in another protocol
// is rejected at its first bytes. The length is meaningful once len(data) >= Overhead.
func checkHeader(data []byte, maxPayload int) (length int, err error) {
	for i := range min(len(data), len(magic)) {
		if data[i] != magic[i] {
			return 0, &Error{Kind: BadMagic, Offset: i}
		}
	}
	if len(data) > atVersion && data[atVersion] != version {
		return 0, &Error{Kind: BadVersion, Offset: atVersion}
	}
	if len(data) < atCluster {
		return 0, nil
	}
	claimed := binary.BigEndian.Uint32(data[atLength:])
	if int64(claimed) > int64(maxPayload) {
		return 0, &Error{Kind: TooLarge, Offset: atLength}
	}
	return int(claimed), nil
}

// checkReservedBytes rejects an envelope with non-zero reserved bytes, because ignoring them would
// give one envelope several encodings.
func checkReservedBytes(whole []byte) error {
	for i := atReserved; i < atLength; i++ {
		if whole[i] != 0 {
			return &Error{Kind: Malformed, Offset: i}
		}
	}
	for i := atTag; i < atChecksum; i++ {
		if whole[i] != 0 {
			return &Error{Kind: Malformed, Offset: i}
		}
	}
	return nil
}

// checksum returns the CRC-32C of an envelope without the four bytes that hold it.
func checksum(whole []byte) uint32 {
	header := crc32.Update(0, castagnoli, whole[:atChecksum])
	return crc32.Update(header, castagnoli, whole[Overhead:])
}

// RequestIDBase returns the number after which a node numbers its requests during the given boot.
// Each boot has its own range, so a response to an earlier boot's request is never mistaken for a
// current one.
func RequestIDBase(boot uint64) uint64 { return boot << 32 }
