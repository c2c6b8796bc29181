package cli

import (
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/ember-cluster/ember/internal/server/daemon"
	"github.com/ember-cluster/ember/internal/tools/backup"
	"github.com/ember-cluster/ember/internal/tools/dev"
	"github.com/ember-cluster/ember/internal/tools/directory"
	"github.com/ember-cluster/ember/internal/tools/rediscli"
	"github.com/ember-cluster/ember/internal/tools/reshard"
	"github.com/ember-cluster/ember/internal/tools/status"
	"github.com/ember-cluster/ember/internal/tools/subcommand"
)

// Main runs embernode with the arguments of the process, and exits.
func Main() {
	args := os.Args[1:]
	switch {
	case isClientName(filepath.Base(os.Args[0])):
		args = append([]string{"cli"}, args...)
	case len(args) > 0 && (args[0] == "cli" || isClientName(args[0])): // also a container's command, after the entry point
		args = append([]string{"cli"}, args[1:]...)
	default: // only the client ends with its terminal or its pipe
		daemon.IgnoreSignals()
	}
	os.Exit(Run(args, os.Stdout, os.Stderr))
}

func isClientName(name string) bool { return name == "redis-cli" || name == "valkey-cli" }

// subcommands maps each subcommand to its function, which returns the exit status.
var subcommands = map[string]subcommand.Func{
	"cli":        rediscli.Run,
	"dev":        dev.Run,
	"init":       directory.Init,
	"recover":    directory.Recover,
	"backup":     directory.Backup,
	"export-rdb": directory.ExportRDB,
	"rebalance":  reshard.Rebalance,
	"drain":      reshard.Drain,
	"status":     status.Run,

	"backup-cluster":  backup.Take,
	"restore-cluster": backup.Restore,
	"check-config":    daemon.CheckConfig,
	"completion":      nil, // set by init, because it depends on this table
}

func init() { subcommands["completion"] = subcommand.Completion(Run, Subcommands()) }

// Subcommands returns the names of the subcommands, sorted.
func Subcommands() []string { return slices.Sorted(maps.Keys(subcommands)) }

// Run runs a subcommand or a node, and returns the exit status.
func Run(args []string, stdout, stderr io.Writer) int {
	if len(args) > 0 {
		if run := subcommands[args[0]]; run != nil {
			return run(args[1:], stdout, stderr)
		}
	}
	switch {
	case len(args) == 1 && (args[0] == "version" || args[0] == "help"):
		args = []string{"--" + args[0]}
	case len(args) == 2 && args[0] == "help" && subcommands[args[1]] != nil:
		return subcommands[args[1]]([]string{"--help"}, stdout, stderr)
	}
	return daemon.Run(args, stdout, stderr)
}
