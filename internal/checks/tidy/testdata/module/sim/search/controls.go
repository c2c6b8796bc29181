// Package search has the controls.
package search

var seeds = struct{ Variable string }{"SIM_SEEDS"}
