//go:build linux && (amd64 || arm64)

package sockets

import (
	"net/netip"
	"slices"
)

// contacts records what programs have tried to reach, and the ports that they have had, to explain
// a run that needs something outside the simulation.
type contacts struct {
	unknownNames []string
	dialed       []netip.AddrPort
	ports        map[uint16]bool
}

// mostContacts limits each list.
const mostContacts = 100

func remember[T comparable](list []T, value T) []T {
	if len(list) < mostContacts && !slices.Contains(list, value) {
		return append(list, value)
	}
	return list
}

// RecordUnknownName records a name that did not resolve.
func (c *contacts) RecordUnknownName(name string) { c.unknownNames = remember(c.unknownNames, name) }

func (c *contacts) recordPort(port uint16) {
	if c.ports == nil {
		c.ports = map[uint16]bool{}
	}
	c.ports[port] = true
}

// Unreached returns the names that did not resolve, and the addresses that were dialed although no
// host has had their port.
func (c *contacts) Unreached() []string {
	all := slices.Clone(c.unknownNames)
	for _, address := range c.dialed {
		if !c.ports[address.Port()] {
			all = append(all, address.String())
		}
	}
	return all
}
