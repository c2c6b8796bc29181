package view

import "github.com/ember-cluster/ember/sim"

// Story is the former name of [Timeline].
//
// Deprecated: Use Timeline.
//
//go:fix inline
func Story(world *sim.World, script *sim.Script) string { return Timeline(world, script) }
