// Package e2e holds real clusters to what Ember promises, while their nodes are killed and stopped, their network is cut, and their slots move:
//
//	go test -tags long ./cmd/embernode/e2e                          each test once, in under a minute
//	go test -tags long ./cmd/embernode/e2e -run Faults -rounds 20   each fault 20 times
//
// Each embernode is a process on a host of its own, which is a network namespace, and all hosts are at one switch. The clients are go-redis's; what they
// were answered, and when, is judged by package linearizability.
//
//	 clients ─────┐
//	              │
//	┌───────┐  ┌──┴─────┐  ┌───────┐
//	│ host0 ├──┤ switch ├──┤ host1 │ …   the switch drops what a test has cut
//	└───────┘  └────────┘  └───────┘
//
// All that is in namespaces that end with the tests, so nothing is left on the machine, and no privileges are needed where Linux gives users namespaces of
// their own. Where it doesn't, or ip(8) or nft(8) are missing, the tests say so and do nothing; with EMBER_REQUIRE_NAMESPACES that is a failure.
package e2e
