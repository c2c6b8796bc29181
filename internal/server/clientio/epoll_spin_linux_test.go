package clientio

import (
	"testing"

	"github.com/ember-cluster/ember/core"
)

func TestSpinsOnlyWhereItPays(t *testing.T) {
	const requests = 10_000
	tests := []struct {
		name             string
		clients          int
		replicated, near bool
		least, most      int
	}{
		{name: "one writer and a nearby replica", clients: 1, replicated: true, near: true, least: requests - 2, most: requests},
		{name: "a distant replica", clients: 1, replicated: true, least: 1, most: requests / 100},
		{name: "no replica", clients: 1, near: true},
		{name: "two writers", clients: 2, replicated: true, near: true},
	}
	for _, test := range tests {
		s, spins := spinner{client: 9}, 0
		for i := range requests {
			if s.onInputs([]core.ClientInput{{Client: core.ClientID(i % test.clients)}}); s.spins() {
				spins++
				s.onSpun(test.near)
			}
			s.answered = test.replicated
		}
		if spins < test.least || spins > test.most {
			t.Errorf("%s: %d spins, want %d to %d", test.name, spins, test.least, test.most)
		}
	}
}
