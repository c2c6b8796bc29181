package main

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/ember-cluster/ember/core"
)

// A node reports two stages of its start. It logs "listening" when its keys are loaded and it
// answers commands. It logs "serving" and notifies the service manager when it no longer refuses
// commands on keys because of its own start. The second stage may depend on other nodes.

// startTimeout is how long the service manager is asked to wait for the next sign of life from a
// node that is starting.
const startTimeout = 20 * progressInterval

// ready reports whether the node has reached the second stage. A node with neither cluster-init nor
// seed-peers does not wait for slots, because an administrator assigns them once it is ready.
func (s *server) ready() bool {
	node := s.loop.node
	return node.Ready() && (len(s.command.SeedPeers) == 0 || node.State().AssignedSlots() > 0)
}

// announceLoading tells the service manager how far the loading of the keys has come.
func (s *server) announceLoading(read, size int64) {
	s.extendStart(fmt.Sprintf("loading the keys: %d%%", 100*read/max(size, 1)))
}

// announceListening reports the first stage.
func (s *server) announceListening() {
	s.logIdentity("listening")
	s.tellHowOpenWeAre()
	if err := writePidFile(s.command.PidFile); err != nil {
		s.log.Warn("no pidfile", "error", err)
	}
	// A script that starts the nodes one after the other with daemonize must not wait for the first
	// one, if that one needs the others.
	if len(s.command.SeedPeers) > 0 || len(s.loop.node.State().Nodes()) > 1 {
		s.releaseParent()
	}
}

// notifyWhenReady runs beside the loop. It keeps the service manager waiting until ready is closed.
func (s *server) notifyWhenReady(ctx context.Context, ready <-chan struct{}) {
	tick := time.NewTicker(progressInterval)
	defer tick.Stop()
	for {
		select {
		case <-ready:
			s.notify("READY=1\nSTATUS=serving\n")
			s.releaseParent()
			return
		case <-tick.C:
			s.extendStart("waiting for the cluster")
			s.releaseParent() // the node is fenced, or waits for others
		case <-ctx.Done():
			return
		}
	}
}

// releaseParent lets the process exit that has started this one in the background, if there is one.
func (s *server) releaseParent() {
	if s.command.background != nil {
		_ = s.command.background.Close() // it may be closed already
	}
}

// announceEnd removes the pidfile and tells the service manager that the node stops.
func (s *server) announceEnd() {
	if s.command.PidFile != "" {
		_ = os.Remove(s.command.PidFile) // somebody else may have done it
	}
	s.notify("STOPPING=1\n")
}

func (s *server) extendStart(status string) {
	s.notify(fmt.Sprintf("STATUS=%s\nEXTEND_TIMEOUT_USEC=%d\n", status, startTimeout.Microseconds()))
}

func (s *server) notify(state string) {
	if err := s.command.Supervised.notify(state); err != nil {
		s.log.Warn("the service manager cannot be told", "error", err)
	}
}

// logIdentity logs a stage of the start with the node's identity and ports.
func (s *server) logIdentity(stage string) {
	node := s.loop.node
	s.log.Info(stage, "node", node.ID(), "name", s.command.AnnounceHumanName, "boot", node.Boot(),
		"client_port", s.clientPort, "tls_port", s.command.TLSPort, "cluster_port", s.busPort,
		"nodes", len(node.State().Nodes()), "version", core.Version)
}
