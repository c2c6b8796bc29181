package cluster

import "github.com/ember-cluster/ember/sim"

// Bears reports whether a fault is within the fault model for this configuration.
//
// Deprecated: Use Tolerates.
//
//go:fix inline
func (c *Config) Bears(f sim.Fault) bool { return c.Tolerates(f) }

// Story returns the run as text.
//
// Deprecated: Use Timeline.
//
//go:fix inline
func (r *Result) Story() string { return r.Timeline() }
