// Package slotmap provides an immutable map from every hash slot to a value. It stores runs of
// slots with equal values, so its size and the time of its operations depend on the number of runs.
//
// Its operations are functions, because Go compiles the methods of a generic type again in every
// package that can reach the type, which is nearly every package of the store.
package slotmap
