package config

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/ember-cluster/ember/core/acl"
	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/settings"
)

// warning is something that a user should know about the configuration, for the log.
type warning struct{ directive, text string }

// Config is the configuration with which a node starts. The server keeps the changes that
// CONFIG SET makes in a copy of its own.
type Config struct {
	Flags
	// Settings holds the initial values of the settings that CONFIG SET can change.
	Settings settings.Settings
	// Users is the initial access control list.
	Users *acl.List
	// Names holds the command names that rename-command has changed.
	Names command.Names
	// warnings are for the log.
	warnings []warning
	// Stdin is the configuration file, if it was read from the standard input.
	Stdin []byte
	// HelpPrinted is set if --help was given and has been printed.
	HelpPrinted bool

	// parameters are the flags, in the order of their declaration.
	parameters []parameter
	// boundByDefault is set if no bind address was given.
	boundByDefault bool
}

// parameter is a setting by its name.
type parameter struct {
	name         string
	value        func() string
	defaultValue string
}

// otherCommands names the subcommands in the help.
const otherCommands = "Other commands, each with a --help of its own: embernode dev (a whole cluster on this host), rebalance and drain (slots move between nodes), " +
	"backup, export-rdb, recover."

// Parse reads the arguments and the configuration file. Help is printed to out. An error is one line.
func Parse(args []string, out io.Writer) (*Config, error) {
	c := newConfig()
	parser := c.newParser(out)
	others := &otherDirectives{flags: parser.Model.Flags}
	args, err := c.readFile(args, parser, others)
	if err != nil {
		return nil, err
	}
	return c.parseFlags(args, parser, others)
}

// Directive is one line of a configuration file, split into its name and its arguments.
type Directive struct {
	Name string
	Args []string
}

// FromDirectives returns the configuration that a file with these directives would give, except
// that there is no file for CONFIG REWRITE.
func FromDirectives(directives []Directive) (*Config, error) {
	c := newConfig()
	parser := c.newParser(io.Discard)
	others := &otherDirectives{flags: parser.Model.Flags}
	file := &configFile{otherDirectives: others, names: &c.Names, values: map[string]string{}}
	for _, d := range directives {
		if err := file.directive(settings.CanonicalName(d.Name), d.Args); err != nil {
			return nil, err
		}
	}
	if err := kong.Resolvers(file).Apply(parser); err != nil {
		return nil, err
	}
	return c.parseFlags(nil, parser, others)
}

func newConfig() *Config {
	var prefix [8]byte
	rand.Read(prefix[:]) // never fails
	return &Config{Names: command.Names{Own: fmt.Sprintf("%x:", prefix)}}
}

// newParser returns a parser that fills in c's flags and prints the help to out.
func (c *Config) newParser(out io.Writer) *kong.Kong {
	parser, err := kong.New(&c.Flags,
		kong.Name("embernode"),
		kong.Description("A node of an Ember cluster: keys and values in memory, served as a Redis Cluster serves them.\n\n"+otherCommands),
		kong.Writers(out, out),
		kong.Vars{"loop": defaultLoop},
		kong.Exit(func(int) { c.HelpPrinted = true }),
		kong.ValueFormatter(withDefault),
		kong.ConfigureHelp(kong.HelpOptions{WrapUpperBound: 110}),
		kong.ExplicitGroups([]kong.Group{
			{Key: "network", Title: "Network:"}, {Key: "tls", Title: "TLS:"}, {Key: "limits", Title: "Limits:"},
			{Key: "cluster", Title: "Cluster:"}, {Key: "replicas", Title: "Replicas:"}, {Key: "disk", Title: "Disk:"}, {Key: "process", Title: "Process:"},
		}),
	)
	if err != nil {
		panic("embernode: the declaration of the settings is broken: " + err.Error())
	}
	return parser
}

// parseFlags applies the arguments, which override the file, and completes the configuration.
func (c *Config) parseFlags(args []string, parser *kong.Kong, others *otherDirectives) (*Config, error) {
	args, err := others.takeFlags(args)
	if err != nil {
		return nil, err
	}
	c.warnings = others.notes
	if _, err := parser.Parse(args); err != nil && !c.HelpPrinted {
		return nil, errors.New(firstLine(err.Error()))
	}
	if c.ConfigFile != "" && (len(args) == 0 || c.ConfigFile != args[0]) {
		return nil, fmt.Errorf("the configuration file %s must come first", c.ConfigFile)
	}
	for _, flag := range parser.Model.Flags {
		if flag.Name != "help" && flag.Name != "version" {
			c.parameters = append(c.parameters, parameter{flag.Name, func() string { return fmt.Sprint(flag.Target.Interface()) }, flag.Default})
		}
	}
	return c, c.complete(others)
}

// readFile reads the configuration file, if the first argument names one, and returns the arguments with its whole path.
func (c *Config) readFile(args []string, parser *kong.Kong, others *otherDirectives) ([]string, error) {
	if len(args) == 0 || strings.HasPrefix(args[0], "-") && args[0] != standardInput {
		return args, nil
	}
	file, err := readConfigFile(args[0], others, &c.Names)
	if err != nil {
		return nil, err
	}
	if err := kong.Resolvers(file).Apply(parser); err != nil {
		return nil, err
	}
	if args[0] == standardInput {
		c.Stdin = file.input
		return args[1:], nil
	}
	path, err := filepath.Abs(args[0])
	if err != nil {
		return nil, fmt.Errorf("configuration file %s: %w", args[0], err)
	}
	return append([]string{path}, args[1:]...), nil
}

// complete fills in the defaults that depend on other settings, and checks what no setting can check alone.
func (c *Config) complete(others *otherDirectives) error {
	if err := c.Replication().Check(); err != nil {
		return err
	}
	c.Settings = settings.Default()
	for _, p := range c.parameters {
		if !isChangeable(p.name) {
			continue
		}
		if err := c.Settings.Set(p.name, p.value()); err != nil {
			panic("embernode: a value that was taken is refused: " + p.name + ": " + err.Error())
		}
	}
	for _, p := range others.settings {
		if err := c.Settings.Set(p.Name, p.Value); err != nil {
			panic("embernode: a value that was taken is refused: " + p.Name + ": " + err.Error())
		}
	}
	saves := slices.ContainsFunc(others.settings, func(p settings.Parameter) bool { return p.Name == "save" })
	if !c.Settings.AppendOnly && c.ConfigFile != "" && !saves {
		c.Settings.Save = settings.UsualSavePoints // as the file means it for Redis
	}
	c.Settings.Foreign = others.foreign
	if c.Settings.Eviction.Samples > settings.MaxSamples {
		c.warnings = append(c.warnings, warning{"maxmemory-samples", fmt.Sprintf("%d keys are compared at most", settings.MaxSamples)})
	}
	if err := c.completeUsers(others.users); err != nil {
		return err
	}
	c.boundByDefault = len(c.Bind) == 0
	c.fitClients(MaxOpenClients())
	if len(c.Bind) == 0 {
		c.Bind = defaultBind
	}
	return c.completePorts()
}

// usualClusterPort is the cluster port unless it is given, 0 for any free one. That is fixed if the one for clients is.
func (c *Config) usualClusterPort() int {
	if port := cmp.Or(c.Port, c.TLSPort); port != 0 {
		return int(port) + BusPortOffset
	}
	return 0
}

// completePorts finds the cluster port, and checks that all ports differ.
func (c *Config) completePorts() error {
	if c.ClusterPort == 0 {
		usual := c.usualClusterPort()
		if usual > math.MaxUint16 {
			return fmt.Errorf("port %d leaves no room for the cluster port %d places above it: choose one below %d, or give --cluster-port",
				usual-BusPortOffset, BusPortOffset, math.MaxUint16-BusPortOffset+1)
		}
		c.ClusterPort = PortNumber(usual)
	}
	switch {
	case c.ClusterPort != 0 && c.ClusterPort == c.Port:
		return fmt.Errorf("port and cluster-port are both %d", c.Port)
	case c.TLSPort != 0 && c.TLSPort == c.Port:
		return fmt.Errorf("port and tls-port are both %d", c.Port)
	case c.TLSPort != 0 && c.TLSPort == c.ClusterPort:
		return fmt.Errorf("tls-port and cluster-port are both %d", c.TLSPort)
	}
	return nil
}

// defaultBind is where the node listens unless the settings say otherwise.
var defaultBind = BindList{{netip.IPv4Unspecified(), false}, {netip.IPv6Unspecified(), true}}

// BusPortOffset is how far the cluster port is above the port for clients unless it is given, as in Redis.
const BusPortOffset = 10000

// withDefault is the help of a flag or argument.
func withDefault(value *kong.Value) string {
	if value.Default == "" {
		return value.Help
	}
	return value.Help + " Default: " + value.Default + "."
}

func firstLine(text string) string {
	line, _, _ := strings.Cut(text, "\n")
	return line
}

// LogWarnings logs what the user should know about the configuration.
func (c *Config) LogWarnings(log *slog.Logger) {
	for _, w := range c.warnings {
		log.Warn("configuration", "directive", w.directive, "warning", w.text)
	}
}
