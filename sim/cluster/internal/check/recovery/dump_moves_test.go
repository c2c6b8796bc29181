package recovery

import (
	"testing"

	"github.com/ember-cluster/ember/core/slots"
)

// A restart moves only the keys of swapped databases, so the others can be compared by name.
func TestOnlySwappedDatabasesMove(t *testing.T) {
	f := dumpFile{databases: []slots.Slot{0, 2, 1, 3}}
	for name, want := range map[string]bool{"k": false, "@1/k": true, "@2/k": true, "@3/k": false, "@12/k": false} {
		if got := f.moves(name); got != want {
			t.Errorf("%s: moved: %t, want %t", name, got, want)
		}
	}
}
