package memberhttp

import (
	"testing"
	"time"

	"github.com/ember-cluster/ember/member"
)

// In a rolling restart with Replicas, the next primary to stop hands over to the member that has just
// returned.
func TestMemberThatHasStoppedGetsRequestsOnceItIsTheOwnerAgain(t *testing.T) {
	owner := func(epoch uint64, health member.Health) *member.Owner {
		return &member.Owner{Info: member.Info{ID: "a", Health: health}, Epoch: epoch}
	}
	for to, want := range map[*member.Owner]bool{
		owner(5, member.Alive):  true,
		owner(6, member.Failed): true,
		owner(7, member.Alive):  false,
	} {
		var h Handler
		h.stopped.Store(to.ID, &stop{at: time.Now().Add(time.Hour), epoch: 5}) // shutdownTime cannot pass
		if got := h.isShuttingDown(to); got != want {
			t.Errorf("in epoch %d, with the health %s: got %t", to.Epoch, to.Health, got)
		}
	}
}
