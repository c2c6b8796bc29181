package embertest

import (
	"bytes"
	"os/exec"
	"regexp"
	"testing"

	"github.com/ember-cluster/ember/internal/testing/longtest"
)

// Users compile this package with their own tests, and must not pay for Ember's simulation of itself.
func TestCompilesNoCheckAndNoActorButTheNode(t *testing.T) {
	longtest.StartsPrograms(t)
	listed, err := exec.Command("go", "list", "-deps", ".").Output()
	if err != nil || !bytes.Contains(listed, []byte("sim/cluster/internal/node\n")) {
		t.Fatalf("go list: %v\n%s", err, listed)
	}
	unwanted := regexp.MustCompile(`(?m)^.*/sim/cluster(/internal/(check|client|operator|procedure|workload)(/.*)?)?$`)
	for _, name := range unwanted.FindAll(listed, -1) {
		t.Errorf("embertest depends on %s", name)
	}
}
