package env

import (
	"github.com/ember-cluster/ember/core/membership"
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/store/replies"
	"github.com/ember-cluster/ember/core/store/session"
	"github.com/ember-cluster/ember/core/store/settings"
)

// Env points to the state that the components of one node share. A component copies the pointers
// that it needs, so that its fields show what it depends on.
type Env struct {
	// At is the current step: its time and its effects.
	At *step.Current
	// Settings are the values that CONFIG SET changes.
	Settings *settings.Settings
	Space    *keyspace.Space
	Cluster  *membership.Node
	Sessions *session.Registry
	// Context is that of the running command. It also holds the statistics of commands.
	Context *command.Context
	// HidesExpired is set if that command, unless it is a write, must hide expired keys instead of
	// deleting them.
	HidesExpired *bool
	// Replies collects the replies of a step.
	Replies  *replies.Out
	Counters *Counters
	Dirty    *Dirty
	Random   *random.Stream
	// Marks and Points are nil outside simulations.
	Marks  *marks.Set
	Points marks.Buggify
}

// Dirty records work that one component has caused for others. The work is done later in the step,
// when no command is running.
type Dirty struct {
	// Cluster is set by anything that may have changed more than keys. A step runs the cluster
	// protocols only then, or when they have a deadline, so ordinary commands do not pay for them.
	Cluster bool
	// Replies is set when parked replies may have become sendable.
	Replies bool
	// PendingWork is set when blocked clients must be served, or clients closed, after the current
	// command.
	PendingWork bool
	// WakeNow is set when work arises too late in a step, so that another must follow at once.
	WakeNow bool
}
