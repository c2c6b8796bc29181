// Package marks holds what a simulation sees of the core and does to it: marks, which count how
// often a rare path runs; buggify points ([Point]), which force such a path; and assertions
// ([FailAssertion]). It is an implementation package and no API: its names can change in any
// release.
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
//
// # Adding an assertion
//
// Add it to the assert.go of the protocol's package, in the function that runs where the state
// changes:
//
//	m.assert(to <= m.written, "entry %d is written when it commits", to)
//
// Assert an invariant of the protocol, rather than what the previous statement has just done. The
// assertion must change nothing, and hold under every fault. Its failure has the name
// [FailAssertion]. A planted bug that names any other check runs without assertions.
package marks
