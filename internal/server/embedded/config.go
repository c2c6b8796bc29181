package embedded

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/internal/server/config"
)

// Config is ember.Config, which documents the fields.
type Config struct {
	Dir      string
	Addr     string
	Init     bool
	Seeds    []string
	Settings map[string]string
	Logger   *slog.Logger
}

// unavailable returns why Settings may not contain a directive, or "" if it may.
func unavailable(name string) string {
	switch name {
	case "dir":
		return "use Config.Dir"
	case "port", "bind":
		return "use Config.Addr"
	case "cluster-init":
		return "use Config.Init"
	case "seed-peers":
		return "use Config.Seeds"
	case "logfile", "loglevel", "log-format":
		return "use Config.Logger"
	}
	if d, _ := settings.Lookup(name); d.ProcessWide {
		return "it affects the whole process"
	}
	return ""
}

// Parse converts c to the server's configuration.
func (c *Config) Parse() (*config.Config, error) {
	if c.Dir == "" {
		return nil, errors.New("Config.Dir is required")
	}
	host, port, err := net.SplitHostPort(cmp.Or(c.Addr, "127.0.0.1:0"))
	if err != nil {
		return nil, fmt.Errorf("Config.Addr: %w", err)
	}
	var directives []config.Directive
	add := func(name string, args ...string) {
		directives = append(directives, config.Directive{Name: name, Args: args})
	}
	add("dir", c.Dir)
	add("port", port)
	if host != "" {
		add("bind", host)
	}
	if c.Init {
		add("cluster-init", "yes")
	}
	add("seed-peers", seedPeers(c.Seeds))
	// A loop that waits in epoll_wait would hold one of the program's scheduler processors.
	add("loop", "net")
	for _, key := range slices.Sorted(maps.Keys(c.Settings)) {
		name, value := settings.CanonicalName(key), c.Settings[key]
		if reason := unavailable(name); reason != "" {
			return nil, fmt.Errorf("Config.Settings cannot contain %s: %s", key, reason)
		}
		if name == "user" || name == "rename-command" {
			add(name, splitArguments(value)...)
		} else {
			add(name, value)
		}
	}
	return config.FromDirectives(directives)
}

// splitArguments splits at spaces. A pair of quotes is the empty argument, with which
// rename-command disables a command.
func splitArguments(value string) []string {
	args := strings.Fields(value)
	for i, arg := range args {
		if arg == `""` {
			args[i] = ""
		}
	}
	return args
}

// seedPeers returns the value of seed-peers, which takes only a port after the "@".
func seedPeers(seeds []string) string {
	peers := slices.Clone(seeds)
	for i, seed := range seeds {
		client, bus, _ := strings.Cut(seed, "@")
		if _, port, err := net.SplitHostPort(bus); err == nil {
			peers[i] = client + "@" + port
		}
	}
	return strings.Join(peers, ",")
}
