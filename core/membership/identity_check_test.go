package membership

import (
	"testing"

	"github.com/ember-cluster/ember/core/wire"
)

// A claim that comes back while the node is already checking the next address says nothing about
// that address.
func TestLateClaimIsIgnored(t *testing.T) {
	m := newMember(t, testOptions())
	m.identity.claimed, m.identity.nonce = peerAddress, 7<<8|2
	for nonce, loopsBack := range map[uint64]bool{7<<8 | 1: false, 7<<8 | 2: true} {
		m.identity.claimed, m.identity.loopsBack = peerAddress, false
		if err := m.receiveOwn(wire.AppendUint64([]byte{byte(identityClaim)}, nonce), peerAddress); err != nil || m.identity.loopsBack != loopsBack {
			t.Errorf("claim with nonce %d: error %v, loopsBack %v", nonce, err, m.identity.loopsBack)
		}
	}
}
