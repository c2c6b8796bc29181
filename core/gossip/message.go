package gossip

import (
	"encoding/binary"

	"github.com/ember-cluster/ember/core/wire"
)

// A message is a header and a list of claims that runs to the end of the payload. Integers are
// big-endian or unsigned LEB128.
//
//	┌──────┬──────────┬─────────────┬─────────┬────────┬────────┬────────┬───
//	│ kind │ sequence │ incarnation │ version │ target │ claim  │ claim  │ …
//	│ 1    │ 4        │ LEB128      │ LEB128  │ 0 / 20 │        │        │
//	└──────┴──────────┴─────────────┴─────────┴────────┴────────┴────────┴───
//
//	┌────────┬──────┬─────────────┬─────────┐
//	│ health │ node │ incarnation │ accuser │   one claim; only a suspicion
//	│ 1      │ 20   │ LEB128      │ 0 / 20  │   has an accuser
//	└────────┴──────┴─────────────┴─────────┘
//
// The header carries the sender's incarnation and configuration version, so every message proves
// that its sender is alive. Only a pingReq has a target. The sequence number matches an ack or nack
// to its ping or pingReq, and is 0 if no reply is expected.

type messageKind uint8

const (
	ping       messageKind = iota + 1 // requests an ack
	ack                               // the target answered a direct or relayed ping
	nack                              // the helper is alive, but the target has not answered it yet
	pingReq                           // asks a helper to ping the target
	gossip                            // carries only claims
	state                             // a page of the sender's view; requests a stateReply
	stateReply                        // a page of the sender's view

	lastKind = stateReply
)

// MaxIncarnation is the highest incarnation. A claim other than Alive must stay below it, so that
// it can be refuted.
const MaxIncarnation = 1<<63 - 1

const (
	nodeIDSize    = len(wire.NodeID{})
	maxHeaderSize = 1 + 4 + 2*binary.MaxVarintLen64 + nodeIDSize
	minClaimSize  = 1 + nodeIDSize + 1
	maxClaimSize  = 1 + nodeIDSize + binary.MaxVarintLen64 + nodeIDSize
)

// message is a decoded message. It owns no memory and can be copied.
type message struct {
	kind        messageKind
	sequence    uint32
	incarnation uint64
	version     uint64
	target      wire.NodeID // set only in a pingReq
	claims      []byte      // Invariant: a sequence of complete, valid claims.
}

// wireClaim is a claim as encoded in a message, with node IDs instead of slots.
type wireClaim struct {
	health      Health
	node        wire.NodeID
	incarnation uint64
	accuser     wire.NodeID // set only if health is Suspect
}

// decode parses and validates a whole message. The claims of the result alias payload.
func decode(payload []byte) (message, error) {
	r := wire.NewReader(payload)
	m := message{kind: messageKind(r.Uint8()), sequence: r.Uint32(), incarnation: r.Uvarint(), version: r.Uvarint()}
	if r.Err() == nil && (m.kind == 0 || m.kind > lastKind) {
		return message{}, &Error{Kind: UnknownKind}
	}
	if m.kind == pingReq {
		m.target = r.NodeID()
	}
	if err := r.Err(); err != nil {
		return message{}, err
	}
	if m.incarnation > MaxIncarnation {
		return message{}, &Error{Kind: BadIncarnation}
	}
	m.claims = payload[len(payload)-r.Len():]
	for r.Len() > 0 {
		if err := checkClaim(&r); err != nil {
			return message{}, err
		}
	}
	return m, nil
}

// checkClaim reads and validates one claim.
func checkClaim(r *wire.Reader) error {
	c := readClaim(r)
	if err := r.Err(); err != nil {
		return err
	}
	if c.health < Alive || c.health > Left {
		return &Error{Kind: BadHealth}
	}
	if c.incarnation > MaxIncarnation || (c.health != Alive && c.incarnation == MaxIncarnation) {
		return &Error{Kind: BadIncarnation}
	}
	return nil
}

func readClaim(r *wire.Reader) wireClaim {
	c := wireClaim{health: Health(r.Uint8()), node: r.NodeID(), incarnation: r.Uvarint()}
	if c.health == Suspect {
		c.accuser = r.NodeID()
	}
	return c
}

func (m *message) append(dst []byte) []byte {
	dst = append(dst, byte(m.kind))
	dst = wire.AppendUint32(dst, m.sequence)
	dst = wire.AppendUvarint(dst, m.incarnation)
	dst = wire.AppendUvarint(dst, m.version)
	if m.kind == pingReq {
		dst = append(dst, m.target[:]...)
	}
	return append(dst, m.claims...)
}

func (c *wireClaim) append(dst []byte) []byte {
	dst = append(dst, byte(c.health))
	dst = append(dst, c.node[:]...)
	dst = wire.AppendUvarint(dst, c.incarnation)
	if c.health == Suspect {
		dst = append(dst, c.accuser[:]...)
	}
	return dst
}
