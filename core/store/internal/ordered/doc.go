// Package ordered provides a map that iterates in insertion order, and that never stalls the node
// while it grows.
//
// Its operations are functions, because Go compiles the methods of a generic type again in every
// package that can reach the type, which is nearly every package of the store.
package ordered
