package core

import (
	"net/netip"

	"github.com/ember-cluster/ember/core/store/acl"
)

// busPasswords adapts the node's users to membership.Passwords. A node is admitted if it could log
// in as a user who may run CLUSTER MEET, because that user could introduce it anyway.
type busPasswords struct{ node *Node }

// Required implements membership.Passwords. A certificate does not replace the password, because
// clients have certificates of the same authority.
func (p busPasswords) Required() bool {
	anyone := p.node.access.users.Default()
	anyoneMayMeet := anyone.Open() && mayMeet(anyone)
	return !anyoneMayMeet && !p.node.settings.RequiresSecret()
}

// Keys implements membership.Passwords.
func (p busPasswords) Keys() (keys []string) {
	for _, user := range p.node.access.users.Users() {
		if mayMeet(user) {
			keys = append(keys, user.Credentials()...)
		}
	}
	return keys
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
func (p busPasswords) Nonce(b []byte) { commandHost{p.node}.Secret(b) }

func mayMeet(user *acl.User) bool { return user.MayRun("cluster|meet") }

// BusRequiresPassword reports whether an unknown node must prove a password to this one.
func (n *Node) BusRequiresPassword() bool { return n.cluster.RequiresPassword() }

// Excludes implements membership.Passwords.
func (p busPasswords) Excludes(host netip.Addr) string {
	if excludes := p.node.options.ExcludesHost; excludes != nil {
		return excludes(host)
	}
	return ""
}
