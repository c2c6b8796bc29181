package longtest

import "testing"

// tagged is set if the tests were built with the tag long.
var tagged bool

// With only one of the two switches, a run would leave out part of the full suite and still pass.
func TestVariableAndTagAgree(t *testing.T) {
	if Enabled() != tagged {
		t.Error("the full suite needs both switches: EMBER_LONG_TESTS=1 go test -tags long ./...")
	}
	if Pick(false, true) != Enabled() {
		t.Error("Pick chose the wrong size")
	}
}
