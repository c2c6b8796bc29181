package node

import (
	"testing"

	"github.com/ember-cluster/ember/core"
)

func TestMessageThatIsAlsoGivenAwayIsNotPoisoned(t *testing.T) {
	shared, lent := []byte("shared"), []byte("lent")
	poisonEffects([]core.Effect{
		{Kind: core.Reply, Bytes: shared}, {Kind: core.Reply, Bytes: lent}, {Kind: core.Reply, Bytes: shared, Kept: true},
	})
	if string(shared) != "shared" || string(lent) == "lent" {
		t.Errorf("the replies are now %q and %q", shared, lent)
	}
}
