// Package tidy checks the repository's coding rules. Run it with "go test ./internal/checks/tidy".
//
// Most rules protect determinism. A single range over a map, clock read or goroutine in the core
// makes two runs of one seed diverge, and such a line is easy to miss in review. The package parses
// every Go file of the module, type-checks the deterministic packages for each supported platform
// (for 32 bits only at the large size, see package longtest), and reports each violation as
//
//	core/gossip/probe.go:71: [map-order] a range over a map visits its keys in a new order each time: …
//
// # Rules
//
//   - dependency: a top-level folder imports only those before it in table.go, although its tests
//     may import any. No package crosses one of the boundaries there. The simulation framework
//     (framework.txt) does not import the store, not even in tests.
//   - import, concurrency, clock, map-order, float, pointer-format: the deterministic packages,
//     listed in table.go, use no goroutine, channel, lock, clock, entropy, socket, file, map order,
//     floating point or address. Their test files are exempt.
//   - platform: the deterministic packages compile for every platform, including a 32-bit one.
//   - name: no file or package has a vague name such as "util".
//   - unfinished, machine-path: no text file has a to-do note or a path on a developer's machine.
//   - control: only sim/search/controls.go reads SIM_SEEDS and the other controls of a search.
//
// # Readability rules
//
// These need no compilation: "go test ./internal/checks/tidy -run TestReadability".
//
//   - tier: the first paragraph of an importable package's documentation says whether the package
//     is part of the supported API. The examples import only packages that are.
//   - embedding: the structs in structure.go embed nothing.
//   - packed: in the packages that packing.go lists, a statement has one effect, a condition has at
//     most four terms, and && stands inside || only in parentheses.
//
// The linter checks doc comments and the lengths of files, functions and lines (.golangci.yml). The
// command in the directory wrap wraps comments.
//
// # Marks
//
// A comment at the end of a line or just above it can exempt the line from one of two rules:
//
//	//unordered: the sum does not depend on the order
//	for _, size := range sizes {
//
//	//float: formatted for the client only, INCRBYFLOAT is defined on floating point
//
// A float mark in a doc comment exempts the whole declaration. A mark must give a reason. A mark
// that is not needed is reported too, because it would hide the next violation on its line.
//
// # Limits
//
// The rules see only a package's own code, not what the standard library does on its behalf. That
// is why deterministic packages have a list of allowed imports instead of a list of forbidden ones.
// The command integration/determinism tests the result by comparing actual runs.
package tidy
