package server

import (
	"crypto/rand"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/internal/seal"
	"github.com/ember-cluster/ember/internal/server/config"
	"github.com/ember-cluster/ember/internal/server/nodedir"
	"github.com/ember-cluster/ember/transport"
	"github.com/ember-cluster/ember/transport/udp"
)

// needsBus reports whether to open the cluster port. A node that serves only its Unix socket, or
// whose client port leaves no room, does without, unless it has peers or is configured to get some.
func needsBus(c *config.Config, recovered core.Recovered) bool {
	optional := c.OnlyUnixSocket() || c.CheckClusterPort() != nil
	if !optional || c.ClusterPort != 0 || len(c.SeedPeers) > 0 {
		return true
	}
	_, hasPeers := nodedir.NewestConfiguration(recovered)
	return hasPeers
}

// inboundShare returns how many inbound streams each of the bus's ports may have.
func inboundShare(bind config.BindList, hasSecondPort bool) int {
	addresses := busAddresses(bind)
	ports := len(addresses)
	if ports == 0 || addresses[0].Address == netip.IPv6Unspecified() {
		ports = 1
	}
	if hasSecondPort {
		ports *= 2
	}
	return max(config.MaxInboundStreams()/ports, 1)
}

// openBus opens the cluster port on every bind address and returns its number. With port 0, the
// system chooses it for the first address and the others use the same. The ports are sealed if
// secrets is not nil.
func (l *loop) openBus(s *config.Flags, secrets *seal.Ring, mode seal.Mode) (port uint16, err error) {
	port = uint16(s.ClusterPort)
	l.bus.dualStack = covers(s.Bind, netip.IPv4Unspecified())
	for _, bind := range busAddresses(s.Bind) {
		if len(l.bus.ports) > 0 && l.bus.ports[0].LocalAddress().Addr() == netip.IPv6Unspecified() && !bind.Address.Is4() {
			continue // the wildcard has this address
		}
		receiver := busReceiver{port: len(l.bus.ports), loop: l}
		opened, err := l.bus.listen(netip.AddrPortFrom(bind.Address, port), receiver, secrets, mode)
		if err != nil && bind.Optional && unavailable(err) {
			continue
		}
		if err != nil {
			_ = l.bus.close() // nothing was sent
			return 0, fmt.Errorf("cluster port %d: %w", port, err)
		}
		port = opened.LocalAddress().Port()
		if bind.Address == netip.IPv6Unspecified() && l.bus.dualStack {
			return port, nil // this socket accepts IPv4 too
		}
	}
	if len(l.bus.ports) == 0 {
		return 0, fmt.Errorf("cluster port %d: this host has none of the addresses %s", port, s.Bind)
	}
	return port, nil
}

// chooseClusterPort gives a node in cluster mode the port that Redis would take under tls-cluster,
// unless the node has registered another one. It returns a second port to open, or 0. Peers derive
// the cluster port from whichever client port they are given, as in replicaof and CLUSTER MEET.
func (s *Server) chooseClusterPort(recovered core.Recovered) (second uint16) {
	plain, secure := s.config.ClusterPortsByDefault()
	if secure == 0 || s.config.Standalone {
		return secure
	}
	if state, _ := nodedir.NewestConfiguration(recovered); state != nil && !s.takeOver.Waits {
		if own, _ := state.Node(nodedir.LastRecord(recovered).Node); own.BusPort != secure {
			return secure
		}
	}
	moved := *s.config
	moved.ClusterPort = config.PortNumber(secure)
	s.config = &moved
	return plain
}

// openSecondPort makes the bus listen on another port too. It sends nothing from there.
func (l *loop) openSecondPort(port uint16, secrets *seal.Ring, mode seal.Mode) {
	for _, first := range slices.Clone(l.bus.ports) {
		at := netip.AddrPortFrom(first.LocalAddress().Addr(), port)
		if _, err := l.bus.listen(at, busReceiver{port: len(l.bus.ports), loop: l}, secrets, mode); err != nil {
			l.log.Warn("cannot open the second cluster port, so peers must be given the first", "port", port, "error", err)
		}
	}
}

// listen opens one port, and seals it if there are secrets.
func (b *bus) listen(at transport.Address, receiver transport.Receiver, secrets *seal.Ring, mode seal.Mode) (transport.Bus, error) {
	var socket *udp.Bus
	limits := udp.Options{TLS: b.tls.Load(), Tunnels: &b.tunnels, MaxInbound: b.maxInbound, IPv6Only: !b.dualStack}
	if poller, polls := receiver.(udp.Poller); polls && b.poller != nil {
		limits.Poller = poller
	}
	open := func(receiver transport.Receiver) (opened transport.Bus, err error) {
		socket, err = udp.Listen(at, receiver, limits)
		return socket, err
	}
	var port transport.Bus
	var err error
	if secrets == nil {
		port, err = open(receiver)
	} else {
		var sealed *seal.Bus
		options := seal.Options{Mode: mode, Ring: secrets, Random: func(b []byte) { rand.Read(b) }, After: after}
		if sealed, err = seal.Listen(receiver, options, open); err == nil {
			b.sealed = append(b.sealed, sealed)
		}
		port = sealed
	}
	if err != nil {
		return nil, err
	}
	b.sockets = append(b.sockets, socket)
	b.ports = append(b.ports, port)
	return port, nil
}

// configureTunnels applies cluster-bus-udp and cluster-announce-bus-port.
func (b *bus) configureTunnels(s *settings.Settings) {
	b.tunnels = udp.Tunnels{Send: !s.BusUDP, Fallback: b.tunnels.Fallback, SourcePort: uint16(s.AnnounceBusPort)}
	for _, socket := range b.sockets {
		socket.SetTunnels(b.tunnels)
	}
}

// after schedules call to run after d.
func after(d time.Duration, call func()) (cancel func()) {
	timer := time.AfterFunc(d, call)
	return func() { timer.Stop() }
}

// busAddresses sorts the IPv6 wildcard first, because that socket makes other addresses unnecessary.
func busAddresses(all config.BindList) config.BindList {
	return slices.SortedStableFunc(slices.Values(all), func(a, b config.BindAddress) int {
		return rank(a) - rank(b)
	})
}

func rank(b config.BindAddress) int {
	if b.Address == netip.IPv6Unspecified() {
		return 0
	}
	return 1
}
