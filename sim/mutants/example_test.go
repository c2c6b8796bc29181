package main

import (
	"strings"
	"testing"

	"github.com/ember-cluster/ember/internal/testing/longtest"
	"github.com/ember-cluster/ember/sim/search"
)

// The command also works on another module, with that module's simulator and bugs.
func TestBugsOfAnotherProtocol(t *testing.T) {
	longtest.Costly(t)
	longtest.StartsPrograms(t)
	t.Chdir("../../examples/lease")
	c, out := cli{Program: ".", Bugs: "bugs", Seeds: search.Range{First: 1, Last: 100}, JSON: true}, new(strings.Builder)
	if survivors, err := c.run(out); err != nil || survivors > 0 || strings.Count(out.String(), `"check":"one at a time"`) != 2 {
		t.Errorf("%d bugs survive, %v\n%s", survivors, err, out)
	}
}
