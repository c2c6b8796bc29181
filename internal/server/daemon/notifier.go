package daemon

import (
	"cmp"
	"fmt"
	"log/slog"
	"os"
	"sync"
	"time"

	"github.com/ember-cluster/ember/internal/server"
	"github.com/ember-cluster/ember/internal/server/config"
)

// startTimeout is how long the service manager is asked to wait for the next progress report from a
// node that is starting.
const startTimeout = 20 * server.ProgressInterval

// notifier reports the stages of the node's life outside the process: to the service manager, in
// the pidfile, and to the parent process of a node in the background.
type notifier struct {
	config *config.Config
	log    *slog.Logger
	// parent is the pipe whose closing lets the parent process exit, or nil.
	parent *os.File
	// ready and ended are closed when the node serves and when it has stopped. They are nil until
	// it listens.
	ready, ended chan struct{}
	waiting      sync.WaitGroup
	// loggedLikeRedis is set by logLikeRedis.
	loggedLikeRedis bool
}

func (n *notifier) hooks() server.Hooks {
	return server.Hooks{Loading: n.loading, Listening: n.listening, Serving: n.serving, Stopped: n.stopped}
}

func (n *notifier) loading(read, size int64) {
	n.extendStart(fmt.Sprintf("loading keys: %d%%", 100*read/max(size, 1)))
}

func (n *notifier) listening(status server.Status) {
	if err := writePidFile(n.config.PidFile); err != nil {
		n.log.Warn("cannot write the pidfile", "error", err)
	}
	// A script that starts the nodes one after the other with daemonize must not wait for the first
	// one, if that one needs the others.
	if status.HasPeers {
		n.releaseParent()
		n.logLikeRedis()
	}
	n.endWaiting() // for the previous boot, if the node has restarted
	n.ready, n.ended = make(chan struct{}), make(chan struct{})
	n.waiting.Go(n.notifyWhenReady)
}

// noSlotsAdvice says how a node that is alone gets slots.
const noSlotsAdvice = "restart this node with --standalone, add it to a cluster with CLUSTER MEET, " +
	"or found a new one with CLUSTER ADDSLOTSRANGE 0 16383 or redis-cli --cluster create"

func (n *notifier) serving(status server.Status) {
	if !status.HasPeers && !status.HasSlots {
		n.log.Warn("this node has no slots, and refuses all keys: " + cmp.Or(status.NoClusterHint, noSlotsAdvice))
	}
	n.logLikeRedis()
	close(n.ready)
}

// logLikeRedis logs the line for which Testcontainers and many scripts wait, once. They expect the
// sign of the level before it, which only Redis's format has.
func (n *notifier) logLikeRedis() {
	if n.loggedLikeRedis || !n.config.HasRedisName() {
		return
	}
	n.loggedLikeRedis = true
	line := "Ready to accept connections tcp"
	if n.config.Settings.LogFormat != "legacy" {
		line = "* " + line
	}
	n.log.Info(line)
}

// notifyWhenReady keeps the service manager waiting until the node serves.
func (n *notifier) notifyWhenReady() {
	tick := time.NewTicker(server.ProgressInterval)
	defer tick.Stop()
	for {
		select {
		case <-n.ready:
			n.notify("READY=1\nSTATUS=serving\n")
			n.releaseParent()
			return
		case <-tick.C:
			n.extendStart("waiting for the cluster")
			n.releaseParent() // the node is fenced, or waits for others
		case <-n.ended:
			return
		}
	}
}

// endWaiting ends notifyWhenReady, if it was started.
func (n *notifier) endWaiting() {
	if n.ended != nil {
		close(n.ended)
		n.waiting.Wait()
		n.ready, n.ended = nil, nil
	}
}

// stopped removes the pidfile and notifies the service manager.
func (n *notifier) stopped() {
	n.endWaiting()
	if n.config.PidFile != "" {
		_ = os.Remove(n.config.PidFile) // it may be gone already
	}
	n.notify("STOPPING=1\n")
}

func (n *notifier) releaseParent() {
	if n.parent != nil {
		_ = n.parent.Close() // it may be closed already
	}
}

func (n *notifier) extendStart(status string) {
	n.notify(fmt.Sprintf("STATUS=%s\nEXTEND_TIMEOUT_USEC=%d\n", status, startTimeout.Microseconds()))
}

func (n *notifier) notify(state string) {
	if err := notify(n.config.Supervised, state); err != nil {
		n.log.Warn("cannot notify the service manager", "error", err)
	}
}
