package membership

import (
	"net/netip"
	"testing"

	"pgregory.net/rapid"

	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

func TestMeetMessageRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		address := netip.AddrFrom4([4]byte{1, 2, 3, byte(rapid.IntRange(0, 255).Draw(t, "address"))})
		m := meetMessage{kind: meetKind(rapid.IntRange(1, int(meetOutcome)).Draw(t, "kind")), port: 7}
		joining := party{Party: topology.Party{Nodes: 3, Joining: true, Host: wire.NodeID{4}}, hostAt: netip.AddrPortFrom(address, 9)}
		parties := []party{joining, {Party: topology.Party{Nodes: 1}}, {Party: topology.Party{Nodes: 1, Slots: true}}, {Party: topology.Party{Nodes: 9, Slots: true}}}
		switch m.kind {
		case meetHello, meetParty:
			m.number, m.seen, m.party = rapid.Uint64().Draw(t, "number"), address, rapid.SampledFrom(parties).Draw(t, "party")
		case meetInvite:
			m.seen, m.party = address, rapid.SampledFrom(parties).Draw(t, "party")
		case meetJoin:
			m.seen, m.join = address, []byte("join")
		case meetAbort:
			m.token[3] = 8
		case meetOutcome:
			m.token[3], m.outcome = 8, outcome(rapid.IntRange(1, int(outcomeRedirect)).Draw(t, "outcome"))
			if m.outcome >= outcomeBusy {
				m.party.Host, m.party.hostAt = wire.NodeID{4}, netip.AddrPortFrom(address, 9)
			} else {
				m.text = rapid.StringN(0, 20, 20).Draw(t, "text")
			}
		}
		encoded := m.append(nil)
		decoded, err := decodeMeet(encoded)
		if err != nil || string(decoded.append(nil)) != string(encoded) {
			t.Fatalf("%+v came back as %+v, %v", m, decoded, err)
		}
	})
}

func FuzzMeet(f *testing.F) {
	f.Add([]byte{byte(meetAbort), 0, 1, 2})
	f.Fuzz(func(t *testing.T, payload []byte) {
		m, err := decodeMeet(payload)
		if err == nil && string(m.append(nil)) != string(payload) {
			t.Fatalf("%x decodes and encodes as %x", payload, m.append(nil))
		}
		node := newMember(t, testOptions())
		envelope := wire.Envelope{Kind: wire.KindMeet, Cluster: wire.ClusterID{3}, Sender: wire.NodeID{3}, Boot: 1, Payload: payload}
		node.do(func() { node.Datagram(peerAddress, envelope.Append(nil)) })
	})
}
