package layout

import (
	"net/netip"

	"github.com/ember-cluster/ember/transport"
)

// Nodes with the same Node.Machine share an IP address, as containers with published ports
// do. A host of package sim has an address of its own, so the senders and the receiving drivers
// translate:
//
//	node 3 on machine 2, as nodes and clients see it   10.0.4.2:7003   10.0.4.2:17003
//	its host in the simulated network                  10.0.0.3:7000   10.0.0.3:17000

var machineNetwork = netip.MustParsePrefix("10.0.4.0/24")

// MaxMachines bounds Node.Machine.
const MaxMachines = 255

// Announced returns the address at which others reach a node's ClientPort or BusPort.
func (l *Layout) Announced(index int, port uint16) transport.Address {
	node := &l.Planned[index]
	if node.Machine == 0 {
		return netip.AddrPortFrom(l.Hosts[index].Address(), port)
	}
	address := machineNetwork.Addr().As4()
	address[3] = byte(node.Machine)
	return netip.AddrPortFrom(netip.AddrFrom4(address), port+uint16(node.Number))
}

// Route returns the address in the simulated network that an announced one leads to.
func Route(to transport.Address) transport.Address {
	if !machineNetwork.Contains(to.Addr()) {
		return to
	}
	port := uint16(ClientPort)
	if to.Port() > BusPort {
		port = BusPort
	}
	return netip.AddrPortFrom(NodeAddress(int(to.Port()-port)), port)
}

// Source returns the address that a peer's datagram or stream seems to come from.
func (l *Layout) Source(from transport.Address) transport.Address {
	for i := range l.Planned {
		if l.Planned[i].Machine == 0 {
			break // all nodes have one, or none has
		}
		if l.Hosts[i].Address() == from.Addr() {
			return l.Announced(i, from.Port())
		}
	}
	return from
}
