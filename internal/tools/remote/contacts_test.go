package remote

import (
	"errors"
	"fmt"
	"testing"

	"github.com/ember-cluster/ember/core/slots"
)

// Of several addresses, a command uses one in the cluster that has the data.
func TestChooseContact(t *testing.T) {
	cluster := []*Member{{ID: "a", Slots: slots.All()}, {ID: "b"}}
	var (
		a       = contact{address: "a", members: cluster}
		b       = contact{address: "b", members: cluster}
		stopped = contact{address: "stopped", err: errors.New("refused")}
		wiped   = contact{address: "wiped", members: []*Member{{ID: "c"}, {ID: "d"}}}
		founder = contact{address: "founder", members: []*Member{{ID: "e", Slots: slots.All()}}}
		foreign = contact{address: "foreign", members: []*Member{{ID: "f", Slots: slots.All()}, {ID: "g"}}}
	)
	for want, asked := range map[string][]contact{
		"b <nil>":       {stopped, wiped, founder, b, a},
		"founder <nil>": {wiped, founder},
		"wiped <nil>":   {stopped, wiped},
		" refused":      {stopped},
		" a and foreign belong to different clusters": {a, b, foreign},
	} {
		if address, err := chooseContact(asked); fmt.Sprint(address, " ", err) != want {
			t.Errorf("got %q and %v, want %q", address, err, want)
		}
	}
}
