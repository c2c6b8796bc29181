package config

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/core/store/settings"
)

// applyFlags applies the command line after the configuration file's name.
func (c *Config) applyFlags(args []string, out io.Writer) error {
	for len(args) > 0 {
		arg := args[0]
		args = args[1:]
		switch flag := strings.ToLower(arg); {
		case flag == "--help" || flag == "--help=true" || flag == "-h" || flag == "--help-all":
			c.HelpPrinted = true
			_, err := io.WriteString(out, help(flag == "--help-all"))
			return err
		case flag == "--version" || flag == "--version=true" || flag == "-v":
			c.Version = true
		case flag == "--":
		case strings.HasPrefix(flag, "--"):
			var err error
			if args, err = c.applyFlag(arg[2:], args); err != nil {
				return err
			}
		case isFlag(arg):
			return fmt.Errorf("unknown flag %s", arg)
		case c.ConfigFile != "":
			return fmt.Errorf("unexpected argument %s", arg)
		default:
			return fmt.Errorf("unexpected argument: the configuration file %s must come first", arg)
		}
	}
	return nil
}

func isFlag(arg string) bool { return strings.HasPrefix(arg, "-") && arg != standardInput }

// applyWords applies an argument that has a flag and its values, quoted as in a configuration file.
func (c *Config) applyWords(flag string) error {
	words, err := splitWords([]byte(flag))
	if err != nil || len(words) == 0 || strings.ContainsAny(words[0], " \t") {
		return errors.New("an argument that begins with -- has no name or unbalanced quotes")
	}
	rest, err := c.applyFlag(words[0], words[1:])
	if err == nil && len(rest) > 0 {
		return fmt.Errorf("--%s: %w", words[0], errArgumentCount)
	}
	return err
}

// applyFlag applies "name" or "name=value", and returns the arguments that it has not consumed.
func (c *Config) applyFlag(flag string, args []string) (rest []string, err error) {
	name, value, joined := strings.Cut(flag, "=")
	if strings.ContainsAny(name, " \t") { // "--loglevel warning" as one argument
		return args, c.applyWords(flag)
	}
	name = settings.CanonicalName(name)
	var values []string
	if joined {
		values = []string{value}
	}
	d, isSetting := settings.Lookup(name)
	n := 0 // arguments consumed
	switch {
	case !isSetting || d.List: // everything up to the next flag, as redis-server does
		for n < len(args) && !strings.HasPrefix(args[n], "--") && args[n] != "-h" && args[n] != "-v" {
			n++
		}
	case joined:
	case (name == "cluster-init" || name == "standalone") && (len(args) == 0 || !slices.Contains([]string{"yes", "no"}, strings.ToLower(args[0]))):
		values = []string{"yes"}
	case len(args) > 0 && (d.Changeable() || !isFlag(args[0])):
		// A password or a negative number may begin with "-". No field of Flags needs to, so there
		// it means that the value was left out.
		n = 1
	}
	values = append(values, args[:n]...)
	// As in redis-server, the empty value may be missing, or have quotes that no shell has removed.
	if name == "save" && slices.Contains([]string{"", `""`, "''"}, strings.Join(values, " ")) {
		values = []string{""}
	}
	if isSetting && len(values) == 0 {
		return nil, fmt.Errorf("--%s: missing value, expected %s", name, d.Syntax())
	}
	if name == "port" {
		c.portInFile = false
	}
	if name == "client-output-buffer-limit" {
		c.reset(&d) // the flag replaces the file's limits for all classes
	}
	if name == "rename-command" || name == "include" {
		if err := c.applyDirective(name, values, 0); err != nil {
			return nil, fmt.Errorf("--%s: %w", name, err)
		}
		return args[n:], nil
	}
	c.position = onCommandLine
	switch err := c.apply(name, values); {
	case errors.Is(err, errUnknown):
		return nil, fmt.Errorf("unknown flag --%s%s", name, suggestion(name, "--%s", "user", "help", "help-all", "version"))
	case err != nil:
		return nil, fmt.Errorf("--%s: %w", name, err)
	}
	return args[n:], nil
}

// onCommandLine is the position of a directive that is a flag.
const onCommandLine = "--"
