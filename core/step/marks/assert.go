package marks

import "fmt"

// An assertion stops a simulation or a test at the statement that breaks an invariant, so that a
// bug shows even if no client would notice it.
//
// A package keeps its assertions in assert.go, and calls them where its state changes:
//
//	if m.asserts() {
//		m.assertCommit(to)
//	}
//
// They run in a node that counts marks (core.Options.Marks), which a server does not. A condition
// under which a server would lose data needs a plain panic instead. Each package has its own method
// assert, which tests the condition and calls FailAssertion, because one more call could not be inlined.
//
// An assertion changes nothing, and must hold under every fault. It may rely on the other members
// running Ember, but not on when or how often their messages arrive.

// FailAssertion panics with a broken invariant and the state in which it broke. The invariant is a format
// for the values. They are numbers, so that an assertion that holds allocates nothing.
func FailAssertion(state fmt.Stringer, invariant string, values []uint64) {
	args := make([]any, len(values))
	for i, value := range values {
		args[i] = value
	}
	panic(fmt.Sprintf("assertion failed: %s\n%v", fmt.Sprintf(invariant, args...), state))
}
