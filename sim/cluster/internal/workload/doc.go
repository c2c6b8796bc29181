// Package workload generates the operations of simulated clients. It draws them before a run, as
// the inputs of a plan, so a saved plan replays without it.
//
// Most inputs are Redis commands. The grammar of package compose draws those on collections. The
// lists here have the commands that need another command or a particular value to matter. The other
// inputs start with one of the words in input.go, and package client carries them out.
package workload
