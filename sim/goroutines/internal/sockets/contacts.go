//go:build linux && (amd64 || arm64)

package sockets

import (
	"net/netip"
	"slices"

	"github.com/ember-cluster/ember/sim"
)

// contacts records what programs have tried to reach, and the ports that they have had, to explain
// a run that needs something outside the simulation.
type contacts struct {
	unknownNames []string
	dialed       []netip.AddrPort
	ports        map[uint16]bool
	traffic      map[*sim.Host]*Traffic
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
func (k *Stack) RecordUnknownName(name string) {
	k.network.unknownNames = remember(k.network.unknownNames, name)
	k.traffic.Unknown = remember(k.traffic.Unknown, name)
}

// Traffic returns the record of a host.
func (c *contacts) Traffic(h *sim.Host) *Traffic {
	if c.traffic == nil {
		c.traffic = map[*sim.Host]*Traffic{}
	}
	if c.traffic[h] == nil {
		c.traffic[h] = &Traffic{}
	}
	return c.traffic[h]
}

// isRemote reports whether s has a TCP connection that does not use loopback.
func (s *Socket) isRemote() bool {
	return s.kind == kindTCP && s.connected && !s.remote.ip.Addr().IsLoopback()
}

// recordAnswer is called when data has arrived for s.
func (s *Socket) recordAnswer() {
	if s.isRemote() && !s.stream.answered {
		s.stream.answered = true
		s.stream.traffic.Answers++
	}
}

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
