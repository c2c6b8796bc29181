package session

import (
	"cmp"

	"github.com/ember-cluster/ember/core/store/acl"
	"github.com/ember-cluster/ember/core/store/internal/ordered"
)

// Login is a client's authentication state.
type Login struct {
	// User is the client's user. It is nil for the server's internal connections, which may do
	// everything.
	User *acl.User
	// Authenticated is set if the client has given a password or did not need one.
	Authenticated bool
	// Unrestricted is set if the client may use every command, key and channel, so that its
	// commands need no ACL check.
	Unrestricted bool
	// Users replaces the node's users for this client, if it is not nil.
	Users *acl.List
	// Credential is how the client has logged in: the acl.Credential of its password, or Certificate.
	// It is empty if the client gave neither to this node.
	Credential string

	// loggedOut is set if the client was authenticated before its last LogOut.
	loggedOut bool
}

// Certificate is the Credential of a client that its TLS certificate has logged in.
const Certificate = "certificate"

// UsersOr returns the users as which the client can log in, given the node's.
func (l *Login) UsersOr(users *acl.List) *acl.List { return cmp.Or(l.Users, users) }

// LogIn authenticates the client as user.
func (l *Login) LogIn(user *acl.User) {
	*l = Login{User: user, Authenticated: true, Unrestricted: user == nil || user.Unrestricted(), Users: l.Users}
}

// Internal reports whether the client is the node's own process, which has no user.
func (l *Login) Internal() bool { return l.Authenticated && l.User == nil }

// LogOut resets the client to the default user, like a new connection. If that user has a password,
// the client must authenticate again.
func (l *Login) LogOut(users *acl.List) {
	wasAuthenticated := l.Authenticated || l.loggedOut
	l.LogIn(l.UsersOr(users).Default())
	l.loggedOut = wasAuthenticated
	l.Authenticated = l.User.Open()
	l.Unrestricted = l.Unrestricted && l.Authenticated
}

// Admitted reports whether the client may run commands without sending AUTH first.
func (l *Login) Admitted(users *acl.List) bool {
	return l.Authenticated || l.UsersOr(users).Default().Open()
}

// NeverAdmitted reports whether the client must authenticate, and never has.
func (l *Login) NeverAdmitted(users *acl.List) bool { return !l.loggedOut && !l.Admitted(users) }

// RefreshPermissions recomputes Unrestricted for every session after ACL rules have changed.
func (r *Registry) RefreshPermissions(users *acl.List) {
	for _, s := range ordered.All(&r.sessions) {
		s.Unrestricted = s.User == nil || s.User.Unrestricted() && s.Admitted(users)
	}
}

// HasForbiddenSubscription reports whether the client has a subscription that its user may not
// have.
func (s *Session) HasForbiddenSubscription() bool {
	for kind := range kinds {
		for _, name := range s.SubscribedNames(kind) {
			if s.User != nil && !s.User.MayListen(name, kind == Pattern) {
				return true
			}
		}
	}
	return false
}
