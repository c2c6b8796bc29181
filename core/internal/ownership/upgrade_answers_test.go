package ownership

import (
	"errors"
	"testing"
)

func TestUpgradeSaysWhatHoldsItBack(t *testing.T) {
	for want, answer := range map[string]error{
		"runs an earlier release":     nil,
		"is not ready: it is loading": errors.New("ERR it is loading"),
	} {
		if got := describe(answer); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
