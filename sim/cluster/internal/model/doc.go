// Package model is the reference model of a node's data. It replays the mutations that a node
// reports, and compares the result with the node's keyspace.
//
// The model uses plain maps and sorted slices, and does not call the keyspace's code to apply a
// mutation, because a bug there would otherwise appear on both sides of the comparison.
package model
