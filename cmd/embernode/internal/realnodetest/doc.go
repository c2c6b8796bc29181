// Package realnodetest has the tests that run embernode and its tools as real processes. The test
// binary is the program: TestMain runs cli.Main in the processes that the tests start.
//
// The tests are not in cmd/embernode because of that directory's default.pgo. For tests next to a
// profile, the go command compiles some 300 packages one more time.
package realnodetest
