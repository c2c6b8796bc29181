// Package embedded runs a node inside another program, for the packages ember and embertest.
package embedded

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/internal/server"
)

// Options are what the packages ember and embertest need beyond Config.
type Options struct {
	// WallOffset is server.Options.WallOffset.
	WallOffset *atomic.Int64
	// Unsynced is server.Options.Unsynced.
	Unsynced bool
	// ListenOnly makes Start return once the node answers commands, even if it does not serve keys
	// yet because other nodes are down.
	ListenOnly bool
	// NoOtherNodes is server.Options.NoOtherNodes.
	NoOtherNodes bool
	// NoClusterHint is server.Options.NoClusterHint.
	NoClusterHint string
}

// Node is a running node. Its methods are safe for concurrent use.
type Node struct {
	// Status has the node's addresses.
	Status        server.Status
	configuration atomic.Pointer[Configuration]
	stop          context.CancelFunc
	done          chan struct{}
	// err is why the node has stopped. It is set before done is closed.
	err error
}

// Configuration is a node's view of its cluster.
type Configuration struct {
	Self  topology.NodeID
	State *topology.State
}

// Start starts a node and returns when it serves. If ctx ends first, Start stops the node.
func Start(ctx context.Context, c Config, options Options) (*Node, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	parsed, err := c.Parse()
	if err != nil {
		return nil, err
	}
	log := cmp.Or(c.Logger, slog.New(slog.DiscardHandler))
	parsed.LogWarnings(log)
	n := &Node{done: make(chan struct{})}
	started := make(chan server.Status, 1)
	report := func(status server.Status) {
		select {
		case started <- status:
		default: // the loop must not block if the node restarts
		}
	}
	hooks := server.Hooks{Serving: report, Configured: func(self topology.NodeID, state *topology.State) {
		n.configuration.Store(&Configuration{self, state})
	}}
	if options.ListenOnly {
		hooks.Listening = report
	}
	inspector := &server.Inspector{}
	s, err := server.Open(parsed, server.Options{
		Log: log, Hooks: hooks, Inspector: inspector, WallOffset: options.WallOffset, Unsynced: options.Unsynced,
		NoClusterHint: options.NoClusterHint, NoOtherNodes: options.NoOtherNodes,
	})
	if err != nil {
		return nil, err
	}
	running, stop := context.WithCancel(context.WithoutCancel(ctx))
	n.stop = stop
	go func() {
		defer close(n.done)
		n.err = s.Run(running)
	}()
	select {
	case n.Status = <-started:
		return n, nil
	case <-n.done:
		return nil, cmp.Or(n.Close(), errors.New("the node was shut down before it served"))
	case <-ctx.Done():
		return nil, errors.Join(fmt.Errorf("%s: %w", n.whyNotServing(ctx, inspector, c.Seeds), ctx.Err()), n.Close())
	}
}

// whyNotServing says what a node whose start has been cancelled is waiting for.
func (n *Node) whyNotServing(ctx context.Context, inspector *server.Inspector, seeds []string) string {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
	defer cancel()
	reason, err := inspector.WhyNotReady(ctx)
	if err != nil || reason == "" {
		reason = "the node is still starting"
	}
	if c := n.Configuration(); len(seeds) > 0 && c != nil && len(c.State.Nodes()) == 1 {
		reason += fmt.Sprintf(" (it is alone: check that the seeds %v run and that their bus ports are reachable)", seeds)
	}
	return reason
}

// Configuration returns the latest configuration that the node has applied.
func (n *Node) Configuration() *Configuration { return n.configuration.Load() }

// Done returns a channel that is closed when the node has stopped.
func (n *Node) Done() <-chan struct{} { return n.done }

// Close stops the node, waits until Done is closed, and returns the node's fatal error, if any.
func (n *Node) Close() error {
	n.stop()
	<-n.done
	return n.err
}
