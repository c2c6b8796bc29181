package main

import (
	"context"

	"github.com/ember-cluster/ember/bench/internal/commands"
	"github.com/ember-cluster/ember/bench/internal/server"
)

// commandsSuite is the name of the suite that measures every command.
const commandsSuite = "commands"

// commands runs package commands. Its results have their own form, so it returns no rows.
func (b *bench) commands(ctx context.Context) ([]row, error) {
	settings := []string{"--appendonly", "no"}
	if b.commandOptions.Logged {
		settings = []string{"--appendonly", "yes", "--appendfsync", "no", "--auto-aof-rewrite-percentage", "0"}
	}
	settings = append(settings, "--enable-debug-command", "yes") // to turn active expiry off
	var servers []*server.Server
	defer func() { server.StopAll(servers) }()
	for _, kind := range b.servers {
		s, err := b.fleet.StartSingle(ctx, kind, settings...)
		if err != nil {
			return nil, err
		}
		servers, b.versions[kind] = append(servers, s), s.Version
	}
	var err error
	b.commandResults, err = commands.Measure(ctx, servers, b.commandOptions, b.log)
	return nil, err
}
