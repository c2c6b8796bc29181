// Package redishost provides a simulated host that stands in for Redis. It runs Ember's server in
// standalone mode. docs/simulator/hosts.md says what it does not model. The package is part of
// Ember's supported API.
package redishost

import (
	"context"
	"fmt"
	"log/slog" //nolint:depguard // the host is a program with a process of its own
	"os"
	"os/signal" //nolint:depguard // likewise
	"strings"
	"syscall"

	"github.com/ember-cluster/ember/internal/server/embedded"
	"github.com/ember-cluster/ember/sim/goroutines"
)

// New returns a host with one server on port 6379, which needs no password. A setting is a
// directive of redis.conf and its value, without quotes, such as "appendfsync always".
//
// The server keeps its keys on the host's disk, so it suffers every fault. Like Redis with an AOF,
// it loses the last second of writes in a power loss, unless appendfsync is always.
func New(name string, settings ...string) goroutines.Host {
	return goroutines.Host{Name: name, Main: run, Isolated: true, StandIn: true, Args: settings}
}

func run() {
	if err := serve(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "redishost:", err)
		os.Exit(1)
	}
}

// serve runs the server until it fails or receives SIGTERM.
func serve(directives []string) error {
	settings := map[string]string{"standalone": "yes", "protected-mode": "no", "appendfsync": "everysec"}
	for _, directive := range directives {
		name, value, _ := strings.Cut(directive, " ")
		settings[name] = value
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	config := embedded.Config{Dir: "data", Addr: "0.0.0.0:6379", Init: true, Settings: settings, Logger: slog.Default()}
	node, err := embedded.Start(ctx, config, embedded.Options{NoOtherNodes: true})
	if err != nil {
		return err
	}
	select {
	case <-ctx.Done():
	case <-node.Done():
	}
	return node.Close()
}
