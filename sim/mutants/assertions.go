package main

// An assertion in the core often fails before the check that a bug is planted to prove. Those of
// Ember's own bugs that name another check therefore run without assertions.

// assertionCheck is the check under which a run fails if an assertion does.
const assertionCheck = "marks.FailAssertion"

// replacements returns the changes of the source with which a bug runs, beginning with its own.
func (r runner) replacements(b *bug) []*bug {
	if !r.largeTests || b.check == "" || b.check == anyCheck || b.check == assertionCheck {
		return []*bug{b}
	}
	const first = "args := make("
	return []*bug{b, {name: b.name, file: "core/step/marks/assert.go", old: first, new: "return\n" + first}}
}
