// Package workload generates the operations of simulated clients. It draws them before a run, as
// the inputs of a plan, so a saved plan replays without it.
//
// Most inputs are Redis commands. The others start with one of the words in input.go, and package
// cluster's client_*.go files carry them out.
package workload
