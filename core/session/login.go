package session

import "github.com/ember-cluster/ember/core/acl"

// Login is who a client is, and how much of that has to be asked for a command.
type Login struct {
	// User is who the client is, nil if it is the server's own process, which may do everything.
	User *acl.User
	// Authenticated says that the client has shown a password, or was let in without one.
	Authenticated bool
	// Unrestricted says that the client may use every command, key and channel, so that none of its commands need be checked.
	Unrestricted bool
}

// LogIn makes the client a user.
func (l *Login) LogIn(user *acl.User) {
	*l = Login{User: user, Authenticated: true, Unrestricted: user == nil || user.Unrestricted()}
}

// Internal reports whether the client is the node's own process, which has no user.
func (l *Login) Internal() bool { return l.Authenticated && l.User == nil }

// LogOut makes the client the default user again, as every connection begins. That user may have to show a password first.
func (l *Login) LogOut(users *acl.List) {
	l.LogIn(users.Default())
	l.Authenticated = l.User.Open()
	l.Unrestricted = l.Unrestricted && l.Authenticated
}

// Admitted reports whether the client need not log in any more.
func (l *Login) Admitted(users *acl.List) bool { return l.Authenticated || users.Default().Open() }

// FollowUsers takes note of that users have other rights now.
func (r *Registry) FollowUsers(users *acl.List) {
	for _, s := range r.sessions.all() {
		s.Unrestricted = s.User == nil || s.User.Unrestricted() && s.Admitted(users)
	}
}

// Oversteps reports whether a client listens to what its user may not listen to.
func (s *Session) Oversteps() bool {
	for kind := range kinds {
		for _, name := range s.SubscribedNames(kind) {
			if s.User != nil && !s.User.MayListen(name, kind == Pattern) {
				return true
			}
		}
	}
	return false
}
