// Package batch parses the input of a node's clients into a window of commands:
//
//	inputs ─parse─► window (up to WindowSize commands of several clients) ─► the node executes them
//
// The keys of a window are hashed and prefetched together, so that their cache misses overlap. The
// node drives the loop and reads the window as plain fields, because this is the path of every
// command.
package batch
