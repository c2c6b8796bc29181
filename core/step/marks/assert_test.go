package marks

import (
	"strings"
	"testing"
)

func TestAFailureShowsTheValuesAndTheState(t *testing.T) {
	var state strings.Builder
	state.WriteString("the state")
	defer func() {
		if got, want := recover(), "assertion failed: 7 is before 3\nthe state"; got != want {
			t.Errorf("the panic is %q, want %q", got, want)
		}
	}()
	FailAssertion(&state, "%d is before %d", []uint64{7, 3})
}

func TestAnAssertionThatHoldsAllocatesNothing(t *testing.T) {
	state, value := &strings.Builder{}, uint64(1<<40)
	allocations := testing.AllocsPerRun(10, func() {
		value++
		if values := []uint64{value}; value == 0 {
			FailAssertion(state, "%d is positive", values)
		}
	})
	if allocations > 0 {
		t.Errorf("%v allocations", allocations)
	}
}
