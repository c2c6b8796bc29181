package layout

import (
	"net/netip"
	"slices"

	"github.com/ember-cluster/ember/transport"
)

// oldAddress is a client port that a node had before it moved (sim.FaultMove).
type oldAddress struct {
	address transport.Address
	index   int
}

// UpdateAddress tells clients and operators the address of a node that has started, as DNS would.
func (l *Layout) UpdateAddress(index int) {
	address := l.Announced(index, ClientPort)
	before := l.Addresses[index]
	if address == before {
		return
	}
	l.oldAddresses = append(l.oldAddresses, oldAddress{before, index})
	l.Addresses[index] = address
	if i := slices.Index(l.InitialMembers, before); i >= 0 && !l.Planned[index].Empty {
		l.InitialMembers[i] = address
	}
}

// NodeAt returns the index of the node that has or last had a client port, or -1.
func (l *Layout) NodeAt(address transport.Address) int {
	if i := slices.Index(l.Addresses, address); i >= 0 {
		return i
	}
	for _, former := range slices.Backward(l.oldAddresses) {
		if former.address == address {
			return former.index
		}
	}
	return -1
}

// NodeAddress returns the address of a node's host.
func NodeAddress(number int) netip.Addr {
	if number < 256 {
		return netip.AddrFrom4([4]byte{10, 0, 0, byte(number)})
	}
	return netip.AddrFrom4([4]byte{10, 1, byte(number / 256), byte(number)})
}

// OperatorAddress returns the address of an operator's host.
func OperatorAddress(number int) netip.Addr { return netip.AddrFrom4([4]byte{10, 0, 2, byte(number)}) }

// IsOperatorAddress reports whether an address is that of an operator's host.
func IsOperatorAddress(address netip.Addr) bool {
	return address.Is4() && address == OperatorAddress(int(address.As4()[3]))
}
