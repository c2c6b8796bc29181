package membership

import (
	"net/netip"
	"testing"
)

// A node that has moved can dial the member that now has its old address, before its own new
// address is committed.
func TestAnotherMemberHasTheOldAddress(t *testing.T) {
	options := testOptions()
	old := options.Announce.BusPort
	options.Announce.BusPort += 10
	m := newMemberWithPeerAt(t, options, old)
	if at, ok := m.busAddress(peer); !ok || at.Port() != old {
		t.Errorf("busAddress(peer) = %v, %t", at, ok)
	}
}

func TestDatagramOfAnEarlierBootKeepsTheObservedAddress(t *testing.T) {
	m := newMemberWithPeerAt(t, testOptions(), 17002)
	configured, _ := m.State().Node(peer)
	earlier, later := netip.MustParseAddrPort("10.0.0.1:17002"), netip.MustParseAddrPort("10.0.0.2:17002")
	m.do(func() { m.observeAddr(&configured, 3, later) })
	m.do(func() { m.observeAddr(&configured, 2, earlier) })
	if at, boot, _ := m.ObservedAddr(peer); at != later || boot != 3 {
		t.Errorf("the peer is observed at %v in boot %d", at, boot)
	}
}
