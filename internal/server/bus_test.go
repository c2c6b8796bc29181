package server

import (
	"net/netip"
	"testing"

	"github.com/ember-cluster/ember/transport"
)

// boundPort is a port that has only an address.
type boundPort struct {
	transport.Bus
	address netip.Addr
}

func (p boundPort) LocalAddress() netip.AddrPort { return netip.AddrPortFrom(p.address, 17000) }

// With bind 127.0.0.1 10.0.0.1, a message to another host must not leave from the first address.
func TestLoopbackPortSendsToNoOtherHost(t *testing.T) {
	var b bus
	for _, address := range []string{"127.0.0.1", "::1", "10.0.0.1", "fd00::1"} {
		b.ports = append(b.ports, boundPort{address: netip.MustParseAddr(address)})
	}
	for to, want := range map[string]int{"127.0.0.2": 0, "::1": 1, "10.0.0.2": 2, "fd00::2": 3} {
		if got := b.portTo(netip.MustParseAddr(to)); got != want {
			t.Errorf("a message to %s leaves from port %d, want %d", to, got, want)
		}
	}
}
