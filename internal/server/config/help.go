package config

import (
	"fmt"
	"strings"

	"github.com/ember-cluster/ember/core/store/settings"
)

const usage = `Usage: embernode [CONFIG-FILE] [--SETTING VALUE ...]
       embernode COMMAND [ARGUMENTS]

Runs a node of Ember, a key-value store that is compatible with Redis Cluster. CONFIG-FILE has the
format of redis.conf, and "-" reads it from standard input. Flags override the file.

Commands, each with its own --help:
  dev                 Run a whole cluster on this host.
  cli                 Send commands to a node, as redis-cli does.
  init                Prepare the directory of the node that founds a cluster.
  check-config        Check a configuration without starting a node.
  status              Show the shards, nodes and problems of a cluster.
  rebalance, drain    Spread the slots over the primaries, or move all slots away from a node.
  backup, export-rdb  Copy a node's data directory, or write its keys to an RDB file.
  backup-cluster      Back up all keys of a running cluster.
  restore-cluster     Restore such a backup, or a lost shard.
  recover             Recover from the loss of a majority of the voters, or from a damaged log.
  completion          Print the completion script for bash, zsh or fish.
`

const usageEnd = `
  -h, --help      Show the common settings.
  --help-all      Show all settings. They are also in docs/store/settings.md.
  -v, --version   Show the version.
`

const helpWidth = 100

// help returns the text of --help or, if all is set, of --help-all.
func help(all bool) string {
	var b strings.Builder
	b.WriteString(usage)
	if !all {
		b.WriteString("\nCommon settings:\n")
	}
	topic := ""
	for _, d := range settings.Definitions() {
		words, flag := strings.Fields(d.Help), "  --"+d.Name+" "+d.Syntax()
		switch {
		case all:
			if d.Topic != topic {
				topic = d.Topic
				fmt.Fprintf(&b, "\n%s:\n", topic)
			}
			if len(d.Aliases) > 0 {
				words = append(words, "Alias: "+strings.Join(d.Aliases, ", ")+".")
			}
			if !d.Changeable() {
				words = append(words, "Startup only.")
			}
			b.WriteString(flag + "\n")
			writeWrapped(&b, "", 6, withDefault(words, &d))
		case d.Common:
			summary, _, _ := strings.Cut(strings.Join(words, " ")+" ", ". ")
			writeWrapped(&b, flag, 36, withDefault(strings.Fields(summary+"."), &d))
		}
	}
	if all {
		writeConsulted(&b)
	}
	b.WriteString(usageEnd)
	return b.String()
}

// consultedTopic is the heading of the parameters in consulted.
const consultedTopic = "Other parameters of Redis that have an effect"

// consulted describes the parameters that Ember reads, but that are not in its own table.
var consulted = []struct{ name, syntax, help string }{
	{"enable-debug-command", "no|yes|local", "Which clients may use the subcommands of DEBUG that exist for tests."},
	{"enable-protected-configs", "no|yes|local", "Which clients may name any file in CONFIG SET."},
	{"latency-tracking", "yes|no", "Whether INFO reports percentiles of the latency of each command."},
	{"latency-tracking-info-percentiles", "PERCENT...", "The percentiles that it reports."},
	{"masterauth", "PASSWORD", "A password that the node proves to the nodes that it joins. It gives no access to this one."},
	{"replicaof", "HOST PORT", "Makes a new node a replica of that Ember node, in standalone mode. It takes over only when told."},
	{"slaveof", "HOST PORT", "The former name of replicaof."},
	{"cluster-config-file", "FILE", "File of a Redis Cluster that a new node under Redis's name adopts. It is never written."},
	{"appenddirname", "NAME", "Directory in which a new node looks for an AOF of Redis to import."},
	{"appendfilename", "NAME", "Name of that AOF."},
	{"aof-load-truncated", "yes|no", "Whether an AOF that ends inside a command is imported up to there."},
	{"aof-load-corrupt-tail-max-size", "BYTES", "Largest damaged end of an AOF that the import ignores."},
}

func writeConsulted(b *strings.Builder) {
	fmt.Fprintf(b, "\n%s:\n", consultedTopic)
	for _, c := range consulted {
		parameter, _ := settings.FindForeign(c.name)
		fmt.Fprintf(b, "  --%s %s\n", c.name, c.syntax)
		writeWrapped(b, "", 6, append(strings.Fields(c.help), "Default: "+parameter.Value))
	}
}

func withDefault(words []string, d *settings.Definition) []string {
	if value := defaultOf(d); value != "" {
		return append(words, "Default: "+value)
	}
	return words
}

// writeWrapped writes label and then words, which start at column indent on every line.
func writeWrapped(b *strings.Builder, label string, indent int, words []string) {
	line := fmt.Sprintf("%-*s", indent-1, label)
	for _, word := range words {
		if len(line)+1+len(word) > helpWidth {
			b.WriteString(line + "\n")
			line = strings.Repeat(" ", indent-1)
		}
		line += " " + word
	}
	b.WriteString(line + "\n")
}
