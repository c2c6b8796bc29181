package member

import "github.com/ember-cluster/ember/member/internal/engine"

// A NotOwnerError is the error for a key that belongs to another member. Its field Owner is the key's
// [Owner], as far as this member knows.
type NotOwnerError = engine.NotOwnerError

var (
	// ErrConflict means that a slot does not have the owner that the caller has seen, because
	// another change came first. The slots of other owners may have moved. Look at the view again.
	ErrConflict = engine.ErrConflict
	// ErrUnknown means that no majority of the voters has answered in time or, for a replicated
	// write, that the replicas have not. The change may still take effect.
	ErrUnknown = engine.ErrUnknown
	// ErrNotRunning means that the member has not joined a cluster yet, or has stopped.
	ErrNotRunning = engine.ErrNotRunning
)
