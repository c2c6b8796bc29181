// Package slotmap provides an immutable map from every hash slot to a value. It stores runs of
// slots with equal values, so its size and the time of its operations depend on the number of runs.
package slotmap
