package core

import "github.com/ember-cluster/ember/core/acl"

// busPasswords adapts the node's users to membership.Passwords. A node is admitted if it could log
// in as a user who may run CLUSTER MEET, because that user could introduce it anyway.
type busPasswords struct{ node *Node }

// Required implements membership.Passwords. A default user without a password leaves the bus open,
// unless CLUSTER MEET is reserved for other users.
func (p busPasswords) Required() bool {
	if p.node.settings.AuthenticatesBus() {
		return false
	}
	anyone := p.node.access.users.Default()
	if !anyone.Open() {
		return true
	}
	return !mayMeet(anyone) && len(p.keysOf(mayMeet)) > 0
}

// Keys implements membership.Passwords. If no user may run CLUSTER MEET, all count, so that nodes
// with the same users can still meet as seed peers.
func (p busPasswords) Keys() []string {
	if keys := p.keysOf(mayMeet); len(keys) > 0 {
		return keys
	}
	return p.keysOf(func(*acl.User) bool { return true })
}

// OwnKeys implements membership.Passwords. masterauth is a password of other nodes, so it gives no
// access to this one.
func (p busPasswords) OwnKeys() []string {
	if password := p.node.settings.PrimaryPassword(); password != "" {
		return append([]string{acl.Credential(password)}, p.Keys()...)
	}
	return p.Keys()
}

// Nonce implements membership.Passwords.
func (p busPasswords) Nonce(b []byte) { p.node.Secret(b) }

func (p busPasswords) keysOf(counts func(*acl.User) bool) (keys []string) {
	for _, user := range p.node.access.users.Users() {
		if counts(user) {
			keys = append(keys, user.Credentials()...)
		}
	}
	return keys
}

func mayMeet(user *acl.User) bool { return user.MayRun("cluster|meet") }

// BusRequiresPassword reports whether an unknown node must prove a password to this one.
func (n *Node) BusRequiresPassword() bool { return n.cluster.RequiresPassword() }
