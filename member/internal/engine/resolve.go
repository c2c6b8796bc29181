package engine

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"time"
)

// A hostPort is an address whose host is a name, an IP address or empty.
type hostPort struct {
	host string
	port uint16
}

func parseHostPort(address string) (hostPort, error) {
	host, digits, err := net.SplitHostPort(address)
	if err != nil {
		return hostPort{}, err
	}
	port, err := strconv.ParseUint(digits, 10, 16)
	if err != nil {
		return hostPort{}, fmt.Errorf("address %s: invalid port", address)
	}
	return hostPort{host, uint16(port)}, nil
}

func (h hostPort) String() string { return net.JoinHostPort(h.host, strconv.Itoa(int(h.port))) }

// lookUp returns the addresses of the host in ascending order, which puts IPv4 first. The network
// is "ip", "ip4" or "ip6".
func (h hostPort) lookUp(ctx context.Context, network string) (all []netip.AddrPort, err error) {
	found, err := net.DefaultResolver.LookupNetIP(ctx, network, h.host)
	for _, address := range found {
		all = append(all, netip.AddrPortFrom(address.Unmap(), h.port))
	}
	slices.SortFunc(all, netip.AddrPort.Compare)
	return all, err
}

// resolveOwn resolves Address or Advertise. An empty host yields the given default.
func resolveOwn(ctx context.Context, field, address, network string, empty netip.Addr) (netip.AddrPort, error) {
	parsed, err := parseHostPort(address)
	if err != nil {
		return netip.AddrPort{}, fmt.Errorf("member: %s: %w", field, err)
	}
	if parsed.host == "" {
		return netip.AddrPortFrom(empty, parsed.port), nil
	}
	found, err := parsed.lookUp(ctx, network)
	if err != nil {
		return netip.AddrPort{}, fmt.Errorf("member: %s: %w", field, err)
	}
	return found[0], nil
}

// networkOf returns the network that a socket at an address can send to.
func networkOf(address netip.Addr) string {
	switch {
	case address.Is4():
		return "ip4"
	case address.IsUnspecified():
		return "ip"
	}
	return "ip6"
}

// seedNames are the seeds that are given by name. A member resolves them for as long as it runs,
// because their addresses change when members move.
type seedNames struct {
	names   []hostPort
	network string
	// own are addresses of the member itself, which do not count as seeds.
	own []netip.AddrPort
}

func (s seedNames) isOwn(at netip.AddrPort) bool { return slices.Contains(s.own, at) }

// ownAddresses returns the addresses that lead to a socket.
func ownAddresses(listen netip.Addr, port uint16) (own []netip.AddrPort) {
	if !listen.IsUnspecified() {
		return []netip.AddrPort{netip.AddrPortFrom(listen, port)}
	}
	all, _ := net.InterfaceAddrs() // after an error, Start names the seed that it waits for
	for _, address := range all {
		if prefix, err := netip.ParsePrefix(address.String()); err == nil {
			own = append(own, netip.AddrPortFrom(prefix.Addr(), port))
		}
	}
	return own
}

// resolveInterval is the time between two lookups of the seeds' names.
const resolveInterval = 3 * time.Second

// resolve replaces the hosts in Address and Advertise by IP addresses, and moves the seeds that are
// given by name out of Seeds. It returns those, and the IP address to listen on.
func (o *Options) resolve(ctx context.Context) (listen netip.Addr, named seedNames, err error) {
	address, err := resolveOwn(ctx, "Address", o.Address, "ip", netip.Addr{})
	if err != nil {
		return listen, named, err
	}
	listen, named.network = address.Addr(), "ip"
	if listen.IsValid() {
		named.network = networkOf(listen)
	}
	advertised := netip.AddrPortFrom(netip.IPv4Unspecified(), 0)
	if o.Advertise != "" {
		if advertised, err = resolveOwn(ctx, "Advertise", o.Advertise, named.network, netip.IPv4Unspecified()); err != nil {
			return listen, named, err
		}
		o.Advertise = advertised.String()
	}
	if !listen.IsValid() {
		if listen = netip.IPv4Unspecified(); advertised.Addr().Is6() {
			listen = netip.IPv6Unspecified()
		}
	}
	o.Address, named.network = netip.AddrPortFrom(listen, address.Port()).String(), networkOf(listen)
	// A sealed bus drops its own datagrams, so the member would wait for itself as for a silent seed.
	if o.Secret != "" {
		named.own = ownAddresses(listen, address.Port())
	}

	seeds := o.Seeds
	o.Seeds = nil
	for _, seed := range seeds {
		parsed, err := parseHostPort(seed)
		if err != nil {
			return listen, named, fmt.Errorf("member: seed: %w", err)
		}
		if _, err := netip.ParseAddr(parsed.host); err != nil {
			named.names = append(named.names, parsed)
			continue
		}
		found, err := parsed.lookUp(ctx, named.network) // refuses the other version of IP
		if err != nil {
			return listen, named, fmt.Errorf("member: seed: %w", err)
		}
		if !named.isOwn(found[0]) {
			o.Seeds = append(o.Seeds, found[0].String())
		}
	}
	return listen, named, nil
}

// lookUp resolves the names. The error is that of the names that have no address.
func (s seedNames) lookUp(ctx context.Context) (r resolution, err error) {
	for _, name := range s.names {
		found, failure := name.lookUp(ctx, s.network)
		if r.found = append(r.found, found...); failure != nil {
			r.unresolved = append(r.unresolved, name.String())
			err = errors.Join(err, failure)
		}
	}
	r.found = slices.DeleteFunc(r.found, s.isOwn)
	return r, err
}

// followSeeds resolves the names again and again, until the member stops.
func (m *Member) followSeeds(named seedNames) {
	for {
		select {
		case <-m.runner.Done():
			return
		case <-time.After(resolveInterval):
		}
		ctx, cancel := context.WithTimeout(context.Background(), 5*resolveInterval)
		latest, _ := named.lookUp(ctx) // it lists the names that have failed
		cancel()
		_ = m.do(func(p *Process) { p.seeds.named = latest }) // it may have stopped
	}
}
