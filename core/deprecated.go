package core

import "github.com/ember-cluster/ember/core/keyspace"

// Emit reports a change that the caller has already made to the keyspace. It notifies the observer
// and the clients that watch or track the key, and schedules the key's expiry. It neither applies
// nor logs the change, so the change is not replicated and does not survive a restart.
//
// Deprecated: Use [Node.Apply], which also makes the change and logs it.
func (n *Node) Emit(effect *keyspace.Mutation) {
	if n.observed {
		n.observe(effect)
	}
	n.noticeChange(effect)
	if effect.ExpireAt != 0 {
		n.nextExpiry = min(n.nextExpiry, n.expiryRound(effect.ExpireAt))
	}
}
