package ember

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/ember-cluster/ember/internal/server"
)

// Node is a running node. Its methods are safe for concurrent use.
type Node struct {
	status server.Status
	stop   context.CancelFunc
	done   chan struct{}
	// err is why the node has stopped. It is set before done is closed.
	err error
}

// Start starts a node and returns when it serves: its keys are loaded and, with Init or Seeds, it
// is in a cluster that has assigned slots. If ctx ends first, Start stops the node and returns an
// error that wraps ctx's. Once Start has returned, ctx has no effect; call Close.
//
// A node that restarts in a cluster of several nodes serves only when a majority of the voters is
// running. Start such nodes concurrently, and likewise nodes that have both Init and Seeds.
func Start(ctx context.Context, c Config) (*Node, error) {
	n, err := start(ctx, &c)
	if err != nil {
		return nil, fmt.Errorf("ember: %w", err)
	}
	return n, nil
}

func start(ctx context.Context, c *Config) (*Node, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	parsed, err := c.parse()
	if err != nil {
		return nil, err
	}
	log := cmp.Or(c.Logger, slog.New(slog.DiscardHandler))
	parsed.LogWarnings(log)
	serving := make(chan server.Status, 1)
	hooks := server.Hooks{Serving: func(status server.Status) {
		select {
		case serving <- status:
		default: // the loop must not block if the node restarts
		}
	}}
	s, err := server.Open(parsed, server.Options{Log: log, Hooks: hooks, StopIfSaveFails: true})
	if err != nil {
		return nil, err
	}
	running, stop := context.WithCancel(context.WithoutCancel(ctx))
	n := &Node{stop: stop, done: make(chan struct{})}
	go func() {
		defer close(n.done)
		n.err = s.Run(running)
	}()
	select {
	case n.status = <-serving:
		return n, nil
	case <-n.done:
		return nil, cmp.Or(n.Close(), errors.New("the node was shut down before it served"))
	case <-ctx.Done():
		return nil, errors.Join(ctx.Err(), n.Close())
	}
}

// Addr returns the address on which the node listens for clients, as host:port.
func (n *Node) Addr() string { return n.status.ClientAddr.String() }

// BusAddr returns the address on which the node listens for other nodes, as host:port.
func (n *Node) BusAddr() string { return n.status.BusAddr.String() }

// Done returns a channel that is closed when the node has stopped and released its directory and
// ports: after Close, the SHUTDOWN command or a fatal error.
func (n *Node) Done() <-chan struct{} { return n.done }

// Close stops the node, syncs its logs and waits until Done is closed. It returns the error that
// has stopped the node or has kept its data from being saved, if any. Further calls return the
// same.
func (n *Node) Close() error {
	n.stop()
	<-n.done
	return n.err
}
