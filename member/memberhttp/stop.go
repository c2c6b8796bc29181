package memberhttp

import (
	"net/http"
	"sync"
	"time"

	"github.com/ember-cluster/ember/member"
)

// shutdownTime is how long a member that has stopped gets no requests. It is longer than its server
// should keep running, and shorter than the default lease makes it wait after a restart. A
// short Handler.Timeout must not shorten it, because the server shuts down no sooner for that.
const shutdownTime = 2500 * time.Millisecond

// A stop records when this member learned that another has stopped.
type stop struct {
	at time.Time
	// epoch is that in which the stopped member was the owner.
	epoch      uint64
	disconnect sync.Once
}

func newStop(owner *member.Owner) *stop { return &stop{at: time.Now(), epoch: owner.Epoch} }

// isShuttingDown reports whether a member has just stopped, as its reply or the view shows.
//
// Such a member is about to shut its server down, which breaks the connections that are just being
// opened or reused. A request on one of them would have an unknown outcome. No probe can ask whether
// the member is back, because it would reach the service's own handlers.
func (h *Handler) isShuttingDown(to *member.Owner) bool {
	if known, stopped := h.stopped.Load(to.ID); stopped {
		if !h.finishShutdown(known.(*stop), to, shutdownTime) {
			return true
		}
		h.stopped.CompareAndDelete(to.ID, known)
	}
	if to.Health != member.Failed {
		h.failed.Delete(to.ID)
		return false
	}
	known, _ := h.failed.LoadOrStore(to.ID, newStop(to))
	// A member may serve although it seems to have failed, so the request needs time for an attempt. With a short
	// Timeout it makes that at once, when a member that has stopped can still say so.
	pause := shutdownTime
	if h.timeout() < 2*shutdownTime {
		pause = 0
	}
	return !h.finishShutdown(known.(*stop), to, pause)
}

// finishShutdown reports whether the pause for a server to shut down is over, and then closes the idle
// connections. [http.Server.Shutdown] leaves one open that has had no request yet, but drops a request
// that arrives on it.
func (h *Handler) finishShutdown(s *stop, to *member.Owner, pause time.Duration) (finished bool) {
	// A replicated member can restart and become the primary again well within shutdownTime.
	hasRestarted := to.Epoch > s.epoch && to.Health == member.Alive
	if !hasRestarted && time.Since(s.at) < pause {
		return false
	}
	s.disconnect.Do((&http.Client{Transport: h.transport()}).CloseIdleConnections)
	return true
}
