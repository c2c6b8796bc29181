package settings

import "github.com/ember-cluster/ember/core/session"

// MayUse reports whether requirepass is empty or the client has authenticated. It ignores ACL
// rules, including a password that ACL SETUSER gave the default user.
//
// Deprecated: Use [session.Login.Admitted].
func (s *Settings) MayUse(client *session.Session) bool {
	return s.RequirePass == "" || client.Authenticated
}
