package daemon

import (
	"errors"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ember-cluster/ember/internal/server"
)

// Only a serving primary with no replica in sync holds up its stop, and only for the wait.
func TestPreStop(t *testing.T) {
	primary := func(replicas int, inSync, ready string) fakeNode {
		info := map[string]string{"ember_in_sync_replicas": inSync, "ember_ready": ready}
		return fakeNode{snapshot: server.Snapshot{Primary: true, Slots: 1, Replicas: replicas, Info: info}}
	}
	for name, c := range map[string]struct {
		node   fakeNode
		wait   string
		status int
		takes  time.Duration
	}{
		"replica is down":    {primary(1, "0", "1"), "15m", http.StatusServiceUnavailable, 15*time.Minute + stopDelay},
		"replica is in sync": {primary(2, "1", "1"), "15m", http.StatusOK, stopDelay},
		"no replicas":        {primary(0, "0", "1"), "15m", http.StatusOK, stopDelay},
		"not serving":        {primary(1, "0", "0"), "15m", http.StatusOK, stopDelay},
		"stuck":              {fakeNode{err: errors.New("stuck")}, "15m", http.StatusOK, stopDelay},
		"no wait":            {primary(1, "0", "1"), "", http.StatusBadRequest, 0},
		"wait too long":      {primary(1, "0", "1"), "25h", http.StatusBadRequest, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			if status, body := get(&c.node, "/prestop?wait="+c.wait); status != c.status || time.Since(began) != c.takes {
				t.Errorf("%s: status %d after %v: %s", name, status, time.Since(began), body)
			}
		})
	}
}
