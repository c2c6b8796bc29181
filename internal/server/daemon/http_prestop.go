package daemon

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"time"
)

const (
	// stopDelay is how long /prestop waits at least. It lets load balancers remove the node. And if
	// all nodes are stopped at once, each primary is asked before its replicas have gone.
	stopDelay = 2 * time.Second
	// maxStopWait limits the parameter wait.
	maxStopWait = 24 * time.Hour
	// stopPollInterval is the pause between two looks at the in-sync set.
	stopPollInterval = 250 * time.Millisecond
)

// preStop serves /prestop, which an orchestrator calls before it sends SIGTERM. It holds the
// request while stopping the node would take its shard down. Readiness cannot prevent that, because
// a StatefulSet's update does not wait for the pods that it has yet to replace.
type preStop struct {
	node inspector
	log  *slog.Logger
}

func (p preStop) ServeHTTP(response http.ResponseWriter, request *http.Request) {
	wait, err := time.ParseDuration(request.URL.Query().Get("wait"))
	if err != nil || wait < 0 || wait > maxStopWait {
		http.Error(response, "the parameter wait must be a duration of at most 24h, such as 15m", http.StatusBadRequest)
		return
	}
	// If this fails, the wait still works, and only the response is lost.
	_ = http.NewResponseController(response).SetWriteDeadline(time.Now().Add(wait + stopDelay + httpTimeout))
	safe := p.awaitSuccessor(request.Context(), wait)
	select {
	case <-time.After(stopDelay):
	case <-request.Context().Done():
	}
	if !safe {
		http.Error(response, "no replica is in sync to take over", http.StatusServiceUnavailable)
		return
	}
	fmt.Fprintln(response, "ok")
}

// awaitSuccessor reports whether the shard can do without this node before the wait is over.
func (p preStop) awaitSuccessor(ctx context.Context, wait time.Duration) bool {
	if !p.indispensable(ctx) {
		return true
	}
	p.log.Warn("the node is about to be stopped, and first waits for a replica to get in sync", "wait", wait)
	for timeout := time.After(wait); ; {
		select {
		case <-time.After(stopPollInterval):
			if !p.indispensable(ctx) {
				return true
			}
		case <-timeout:
			return false
		case <-ctx.Done():
			return false
		}
	}
}

// indispensable reports whether the node serves slots and has replicas, but none that could take
// over. A node that is stuck or does not serve is not, because a restart may be what it needs.
func (p preStop) indispensable(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, loopTimeout)
	defer cancel()
	s, err := p.node.Snapshot(ctx)
	if err != nil {
		return false
	}
	serves := s.Primary && s.Slots > 0 && s.Info["ember_ready"] == "1"
	return serves && s.Replicas > 0 && s.Info["ember_in_sync_replicas"] == "0"
}
