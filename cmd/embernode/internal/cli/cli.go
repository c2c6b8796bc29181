package cli

import (
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/ember-cluster/ember/internal/daemon"
	"github.com/ember-cluster/ember/internal/tools"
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
var subcommands = map[string]tools.Command{
	"cli":        tools.Client,
	"dev":        tools.Dev,
	"init":       tools.Init,
	"recover":    tools.Recover,
	"backup":     tools.Backup,
	"export-rdb": tools.ExportRDB,
	"rebalance":  tools.Rebalance,
	"drain":      tools.Drain,
	"status":     tools.Status,

	"backup-cluster":  tools.BackupCluster,
	"restore-cluster": tools.RestoreCluster,
	"check-config":    daemon.CheckConfig,
	"completion":      nil, // set by init, because it depends on this table
}

func init() { subcommands["completion"] = tools.Completion(Run, Subcommands()) }

// Subcommands returns the names of the subcommands, sorted.
func Subcommands() []string { return slices.Sorted(maps.Keys(subcommands)) }

// Run runs a subcommand or a node, and returns the exit status.
func Run(args []string, stdout, stderr io.Writer) int {
	if len(args) > 0 {
		if subcommand := subcommands[args[0]]; subcommand != nil {
			return subcommand(args[1:], stdout, stderr)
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
