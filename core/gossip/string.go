package gossip

import (
	"fmt"
	"strings"

	"github.com/ember-cluster/ember/core/wire"
)

// String returns one line about this node, followed by one line per member in ID order.
func (m *Machine) String() string {
	var b strings.Builder
	own := &m.members.slots[self]
	fmt.Fprintf(&b, "%s %v incarnation=%d version=%d local-health=%d",
		short(own.id), own.health, own.incarnation, m.version, m.localHealth)
	if m.probe.stage != idle {
		fmt.Fprintf(&b, " probing=%s", short(m.members.slots[m.probe.target].id))
	}
	if sends := m.rumours.all[self].sends; sends != notQueued {
		fmt.Fprintf(&b, " sends=%d", sends)
	}
	b.WriteByte('\n')
	for _, s := range m.members.sorted() {
		if s != self {
			m.writeMember(&b, s)
		}
	}
	return b.String()
}

func (m *Machine) writeMember(b *strings.Builder, s slot) {
	member := &m.members.slots[s]
	fmt.Fprintf(b, "  %s %v incarnation=%d", short(member.id), member.health, member.incarnation)
	if member.version > 0 {
		fmt.Fprintf(b, " version=%d", member.version)
	}
	if member.suspicion != none {
		running := &m.suspicions.all[member.suspicion]
		fmt.Fprintf(b, " confirmations=%d due=%v", running.count-1, running.due)
	}
	if sends := m.rumours.all[s].sends; sends != notQueued {
		fmt.Fprintf(b, " sends=%d", sends)
	}
	if member.noticeQueued {
		b.WriteString(" contested")
	}
	b.WriteByte('\n')
}

// short abbreviates an ID for traces.
func short(id wire.NodeID) string { return id.String()[:8] }

var kindNames = [...]string{
	ping: "ping", ack: "ack", nack: "nack", pingReq: "ping-req", gossip: "gossip", state: "state", stateReply: "state-reply",
}

// Describe formats a message for traces. If the payload is invalid, it returns the error text.
func Describe(payload []byte) string {
	msg, err := decode(payload)
	if err != nil {
		return err.Error()
	}
	var b strings.Builder
	b.WriteString(kindNames[msg.kind])
	if msg.sequence != 0 {
		fmt.Fprintf(&b, " #%d", msg.sequence)
	}
	if msg.kind == pingReq {
		fmt.Fprintf(&b, " target=%s", short(msg.target))
	}
	fmt.Fprintf(&b, " incarnation=%d", msg.incarnation)
	if msg.version != 0 {
		fmt.Fprintf(&b, " version=%d", msg.version)
	}
	for r := wire.NewReader(msg.claims); r.Len() > 0; {
		c := readClaim(&r)
		fmt.Fprintf(&b, " %v(%s,%d", c.health, short(c.node), c.incarnation)
		if c.health == Suspect {
			fmt.Fprintf(&b, ",by %s", short(c.accuser))
		}
		b.WriteByte(')')
	}
	return b.String()
}
