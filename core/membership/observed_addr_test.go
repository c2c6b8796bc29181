package membership

import "testing"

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
