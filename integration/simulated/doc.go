// Package simulated has the tests of package embertest that need goroutines.Main. They compile
// Ember a second time, so they run only at the large size:
//
//	EMBER_LONG_TESTS=1 go -C integration test ./simulated
package simulated
