package settings

import "github.com/ember-cluster/ember/core/session"

// MayUse reports whether requirepass is empty or the client has authenticated. It ignores ACL
// rules, including a password that ACL SETUSER gave the default user.
//
// Deprecated: Use [session.Login.Admitted].
func (s *Settings) MayUse(client *session.Session) bool {
	return s.RequirePass == "" || client.Authenticated
}

// Patience is the former name of Takeover.
//
// Deprecated: Use Takeover.
//
//go:fix inline
func (s *ReplicationSettings) Patience() (beats int, takesOver bool) { return s.Takeover() }

// Stay is the former name of ReplicasToKeep.
//
// Deprecated: Use ReplicasToKeep.
//
//go:fix inline
func (s *ReplicationSettings) Stay() int { return s.ReplicasToKeep() }

// Heard is the former name of Enabled.
//
// Deprecated: Use Enabled.
//
//go:fix inline
func (e EventClasses) Heard() bool { return e.Enabled() }
