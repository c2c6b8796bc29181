package config

import (
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"strings"
)

// SeedPeer is the address of a node to join.
type SeedPeer struct {
	Host          string
	port, BusPort uint16
}

// String formats the peer as in seed-peers. It omits the bus port if that is the default.
func (p SeedPeer) String() string {
	text := net.JoinHostPort(p.Host, strconv.Itoa(int(p.port)))
	if int(p.BusPort) != int(p.port)+BusPortOffset {
		text += "@" + strconv.Itoa(int(p.BusPort))
	}
	return text
}

// seedPeers is the value of seed-peers.
type seedPeers []SeedPeer

// UnmarshalText parses a list of HOST:PORT or HOST:PORT@BUSPORT.
func (v *seedPeers) UnmarshalText(text []byte) error {
	*v = nil
	for _, word := range splitList(text) {
		peer, err := parseSeedPeer(word)
		if err != nil {
			return err
		}
		*v = append(*v, peer)
	}
	return nil
}

func parseSeedPeer(word string) (SeedPeer, error) {
	address, bus, given := strings.Cut(word, "@")
	host, port, err := net.SplitHostPort(address)
	if err != nil || host == "" {
		return SeedPeer{}, fmt.Errorf("argument must be HOST:PORT or HOST:PORT@BUSPORT, such as host:7000 or [::1]:7000@17000, not %q", word)
	}
	clientPort, err := parseInteger([]byte(port), 1, 65535)
	if err != nil {
		return SeedPeer{}, err
	}
	busPort := clientPort + BusPortOffset
	if given {
		if busPort, err = parseInteger([]byte(bus), 1, 65535); err != nil {
			return SeedPeer{}, err
		}
	}
	if busPort > 65535 {
		return SeedPeer{}, fmt.Errorf("argument must include the cluster port (%s@BUSPORT), because the default, %d, is out of range", word, busPort)
	}
	return SeedPeer{host, uint16(clientPort), uint16(busPort)}, nil
}

// Addresses returns the bus addresses of the peers that are given by IP address.
func (v seedPeers) Addresses() (addresses []netip.AddrPort) {
	for _, peer := range v {
		if address, err := netip.ParseAddr(peer.Host); err == nil {
			addresses = append(addresses, netip.AddrPortFrom(address.Unmap(), peer.BusPort))
		}
	}
	return addresses
}

// Hostnames returns the peers that are given by host name.
func (v seedPeers) Hostnames() (names seedPeers) {
	for _, peer := range v {
		if _, err := netip.ParseAddr(peer.Host); err != nil {
			names = append(names, peer)
		}
	}
	return names
}

// LocalAddress returns the local address that routes to the first reachable peer, or "".
func LocalAddress(peers []SeedPeer) string {
	for _, peer := range peers {
		// Connecting a UDP socket sends nothing: it only looks up the route.
		socket, err := net.Dial("udp", net.JoinHostPort(peer.Host, strconv.Itoa(int(peer.BusPort))))
		if err != nil {
			continue
		}
		local := socket.LocalAddr().(*net.UDPAddr).AddrPort().Addr().Unmap().WithZone("")
		socket.Close()
		return local.String()
	}
	return ""
}

// String formats the list for CONFIG GET.
func (v seedPeers) String() string {
	words := make([]string, len(v))
	for i, peer := range v {
		words[i] = peer.String()
	}
	return strings.Join(words, ",")
}
