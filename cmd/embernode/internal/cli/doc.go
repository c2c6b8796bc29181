// Package cli dispatches embernode's command line, and has the tests that run the real program. It
// is an implementation package: its exported names keep working, but new programs should not use
// them.
//
// The tests are here and not in cmd/embernode because of that directory's default.pgo. For tests
// next to a profile, the go command compiles some 300 packages one more time.
package cli
