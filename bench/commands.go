package main

import (
	"context"
	"fmt"
	"strings"

	"github.com/ember-cluster/ember/bench/internal/commands"
	"github.com/ember-cluster/ember/bench/server"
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

func (r result) writeCommands(text *strings.Builder) {
	var names, versions []string
	for _, s := range r.Servers {
		names, versions = append(names, s.Name), append(versions, s.Name+" "+s.Version)
	}
	fmt.Fprintf(text, "%s; %s, %d cores (%s).\n", strings.Join(versions, ", "), r.System, r.Processors, r.Model)
	text.WriteString(commands.Report(r.Commands, names, r.commandOptions))
}
