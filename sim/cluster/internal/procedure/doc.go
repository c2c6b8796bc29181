// Package procedure has the operators that wait for the cluster between their steps, and so cannot
// be part of a plan. A procedure runs outside the world: it sends a command, runs the world until
// a condition holds, and fails the run if that takes too long.
package procedure
