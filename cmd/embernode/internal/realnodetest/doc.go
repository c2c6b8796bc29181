// Package realnodetest has the tests that run embernode and its tools as real processes. The test
// binary is the program: TestMain runs cli.Main in the processes that the tests start.
//
// The tests are not in cmd/embernode because of that directory's default.pgo. For tests next to a
// profile, the go command compiles some 300 packages one more time.
//
// TestAClientHarmsOnlyItself is a table of overloads and of ways in which a client ends. Add a row
// for a new overload, instead of a test. The gate runs a quarter of the table. The section overload
// of .ci/run runs all of it, also on the last release, and fails where other clients now wait
// clearly longer.
package realnodetest
