package session

import "github.com/ember-cluster/ember/core/acl"

// FollowUsers is the former name of RefreshPermissions.
//
// Deprecated: Use RefreshPermissions.
//
//go:fix inline
func (r *Registry) FollowUsers(users *acl.List) { r.RefreshPermissions(users) }

// Calm is the former name of AllowsFastPath.
//
// Deprecated: Use AllowsFastPath.
//
//go:fix inline
func (r *Registry) Calm() bool { return r.AllowsFastPath() }

// Followed is the former name of KeysObserved.
//
// Deprecated: Use KeysObserved.
//
//go:fix inline
func (r *Registry) Followed() bool { return r.KeysObserved() }

// Calm is the former name of AllowsFastPath.
//
// Deprecated: Use AllowsFastPath.
//
//go:fix inline
func (s *Session) Calm() bool { return s.AllowsFastPath() }

// Oversteps is the former name of HasForbiddenSubscription.
//
// Deprecated: Use HasForbiddenSubscription.
//
//go:fix inline
func (s *Session) Oversteps() bool { return s.HasForbiddenSubscription() }

// WatchedStand is the former name of WatchedKeysPresent.
//
// Deprecated: Use WatchedKeysPresent.
//
//go:fix inline
func (s *Session) WatchedStand(present func(key string) bool) bool {
	return s.WatchedKeysPresent(present)
}
