package rediscli

import (
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/internal/server/logging"
	"github.com/ember-cluster/ember/internal/tools/client"
	"github.com/ember-cluster/ember/internal/tools/subcommand"
	"github.com/ember-cluster/ember/internal/version"
)

// Command is `embernode cli`.
type Command struct {
	client.Options `embed:""`
	Cluster        clusterFlags `embed:""`
	Version        bool         `name:"version" short:"v" help:"Show the version."`
	// Command is only for the help. The parser does not see the command, which may have any bytes.
	Command []string `arg:"" optional:"" name:"command" help:"A command and its arguments, after all flags."`
}

// Run runs `embernode cli` and returns the exit status.
func Run(args []string, stdout, stderr io.Writer) int {
	var c Command
	parser := subcommand.NewParser("cli", &c, stdout,
		"Send a command to a node, as redis-cli does. Without one, read commands from standard input, on a terminal with a prompt.")
	flags, command, err := splitAtCommand(parser.Model.Flags, args)
	if err == nil {
		err = parser.ParseArguments(flags)
	}
	switch {
	case parser.Helped:
		return 0
	case err != nil:
		return logging.PrintFatal(stderr, err)
	case c.Version:
		fmt.Fprintln(stdout, version.Describe("embernode", core.Version))
		return 0
	case c.Cluster.Subcommand == "help":
		printClusterHelp(stdout)
		return 0
	case c.Cluster.Subcommand != "":
		return c.runCluster(command, os.Stdin, stdout, stderr)
	case c.Cluster != clusterFlags{}:
		return logging.PrintFatal(stderr, errors.New("the flags that begin with --cluster- need --cluster"))
	}
	return client.Run(c.Options, command, os.Stdin, stdout, stderr)
}

// splitAtCommand reads arguments by redis-cli's rules: the flags end at the first other word, unless
// --cluster precedes it, and a flag's value may begin with a hyphen. It returns the flags in the
// form --NAME=VALUE.
func splitAtCommand(known []*kong.Flag, args []string) (flags, command []string, err error) {
	for managesCluster := false; len(args) > 0; args = args[1:] {
		name, value, hasValue := strings.Cut(args[0], "=")
		at := slices.IndexFunc(known, func(f *kong.Flag) bool { return hasName(f, name) })
		isWord := !strings.HasPrefix(name, "-") || (managesCluster && at < 0 && !strings.HasPrefix(name, "--"))
		switch {
		case isWord && !managesCluster:
			return flags, args, nil
		case isWord:
			command = append(command, args[0])
			continue
		case name == "--":
			return flags, append(command, args[1:]...), nil
		case at < 0:
			return nil, nil, fmt.Errorf("the flag %s is not supported. --help lists those that are", name)
		case hasValue || known[at].IsBool() || len(args) == 1:
			flags = append(flags, args[0])
		default:
			args = args[1:]
			value, hasValue = args[0], true
			flags = append(flags, "--"+known[at].Name+"="+value)
		}
		if hasValue && value == "" && slices.Contains([]string{"--cluster", "--rdb", "--eval"}, name) {
			return nil, nil, fmt.Errorf("%s is empty", name)
		}
		if name == "--cluster" && hasValue && value != "help" {
			managesCluster = true
			if _, err := findClusterSubcommand(value); err != nil { // its own flags are unknown too
				return nil, nil, err
			}
		}
	}
	return flags, command, nil
}

// hasName reports whether a word of the command line, such as -p or --no-raw, names a flag.
func hasName(f *kong.Flag, word string) bool {
	long, isLong := strings.CutPrefix(word, "--")
	if !isLong {
		return word == "-"+string(f.Short)
	}
	negates := f.Tag.Negatable != "" && long == "no-"+f.Name
	return long == f.Name || negates || slices.Contains(f.Aliases, long)
}
