package env

import (
	"encoding/binary"
	"net/netip"

	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/layout"
)

// Leg is the part of a connection to the primary port that one node serves. The stream begins with
// the leg's index in Env.Legs. Through it, the client and the driver share what the real relay
// sends in frames.
type Leg struct {
	// Entry is the index of the entry node, and To the host that it took for the primary.
	Entry int
	To    netip.Addr
	Log   *facts.Connection
	// Session is what the previous node has returned. This one replaces it when it sets Returned.
	Session  string
	Returned bool
	// Sent is the client's input, of which the node has been given the first Consumed bytes.
	Sent     []byte
	Consumed int
}

// LegHeaderSize is the size of that index.
const LegHeaderSize = 4

// NewLeg registers the next leg of a connection. It returns the address to which the client must
// open a stream, and the header that it must send first, which is no part of Leg.Sent.
func (e *Env) NewLeg(name string, entry int, session string) (leg *Leg, to netip.AddrPort, header []byte) {
	leg = &Leg{Entry: entry, To: e.PrimaryAccordingTo(entry), Log: &facts.Connection{Name: name, To: e.Addresses[entry]}, Session: session}
	header = binary.BigEndian.AppendUint32(nil, uint32(len(e.Legs)))
	e.Legs = append(e.Legs, leg)
	return leg, netip.AddrPortFrom(leg.To, layout.PrimaryPort), header
}

// PrimaryAccordingTo returns the host to which a node leads clients. That is its own while it knows
// no primary.
func (e *Env) PrimaryAccordingTo(entry int) netip.Addr {
	if n := e.Facts.Nodes[entry]; n != nil {
		if bus, _ := n.Primary(); bus.IsValid() {
			return layout.Route(bus).Addr()
		}
	}
	return e.Hosts[entry].Address()
}
