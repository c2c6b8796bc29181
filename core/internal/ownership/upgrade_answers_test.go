package ownership

import (
	"errors"
	"testing"

	"github.com/ember-cluster/ember/core/topology"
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

func TestEarlierReleaseMayBeginNoMigration(t *testing.T) {
	if err := new(Upgrade).Objection(topology.BeginMigration{}); !errors.Is(err, ErrUpgrading) {
		t.Errorf("the objection is %v", err)
	}
}
