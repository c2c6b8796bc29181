// Package marks counts how often the core's rare code paths run, so that a sweep of simulations can
// report what it never exercised. It is an implementation package and no API: its names can change
// in any release.
//
// A passing sweep says nothing about code that it did not reach. Each rare path therefore has a
// Mark, which it hits when it runs:
//
//	n.marks.Hit(marks.DatagramDamaged)
//
// The driver gives the node a Set, or nil to count nothing. Each simulated world has its own Set,
// so parallel simulations share no state. A hit is one increment and never allocates. Even so, the
// path of an ordinary command has no marks.
//
// The idea comes from FoundationDB's "code probes" and TigerBeetle's "marks".
package marks
