package config

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"math"
	"path/filepath"
	"slices"

	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/store/settings"
)

// BusPortOffset is the default distance from the client port to the cluster port, as in Redis.
const BusPortOffset = 10000

// Config is the configuration with which a node starts. A running node never modifies it: the
// server keeps the changes of CONFIG SET and ACL SETUSER in its own copies.
type Config struct {
	Flags
	// Settings holds the initial values of the settings that CONFIG SET can change.
	Settings settings.Settings
	// Names holds the command names that rename-command has changed.
	Names command.Names
	// ConfigFile is the absolute path of the configuration file, or empty if there is none.
	ConfigFile string
	// NodesFile is the path of cluster-config-file, which only Redis writes.
	NodesFile string
	// Stdin is the configuration file, if it was read from the standard input.
	Stdin []byte
	// HelpPrinted is set if Parse has printed the help. The other fields are then incomplete.
	HelpPrinted bool
	// Version is set by --version.
	Version bool

	// given holds the names of the settings that were set explicitly.
	given map[string]bool
	// databases is the value of that directive, or 0.
	databases int
	// clusterEnabled is the value of that directive, or "".
	clusterEnabled string
	// namedRedis is set if the program runs under one of Redis's names.
	namedRedis bool
	// primary is the value of replicaof, or nil.
	primary *SeedPeer
	// errPrimaryInCluster refuses that directive at its position, once the mode is known.
	errPrimaryInCluster error
	// position is what precedes the name of the current directive in an error: "--" or "FILE:LINE: ".
	position string
	// sharedDir is the value of dir if Dir is a subdirectory of it, and otherwise "".
	sharedDir string
	// portInFile is set if the value of port comes from a configuration file.
	portInFile bool
	// users are the "user" directives, in order.
	users []userDirective
	// aclText is the content of the ACL file at startup.
	aclText  string
	warnings []warning
}

// warning is a message about the configuration, for the log.
type warning struct{ directive, text string }

// Parse reads the command line, and the configuration file if the first argument names one. It
// prints the help to out if a flag asks for it. Its errors are one line long.
func Parse(args []string, out io.Writer) (*Config, error) { return ParseAs("embernode", args, out) }

// ParseAs is Parse for a program with the given name or path; see IsRedisName.
func ParseAs(program string, args []string, out io.Writer) (*Config, error) {
	if asksForSentinel(program, args) {
		return nil, errSentinel
	}
	c := newConfig()
	c.namedRedis = IsRedisName(filepath.Base(program))
	if err := c.applyEnvironment(); err != nil {
		return nil, err
	}
	if len(args) > 0 && !isFlag(args[0]) {
		path := args[0]
		err := c.readFile(path, 0)
		if err == nil && path != standardInput {
			c.ConfigFile, err = filepath.Abs(path)
		}
		if err != nil {
			return nil, err
		}
		args = args[1:]
	}
	if err := c.applyFlags(args, out); err != nil {
		return nil, err
	}
	if c.HelpPrinted {
		return c, nil
	}
	return c, c.complete()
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
	for _, d := range directives {
		if err := c.applyDirective(settings.CanonicalName(d.Name), d.Args, 0); err != nil {
			return nil, err
		}
	}
	return c, c.complete()
}

// ForSimulation is like FromDirectives for a node that will not run on this machine, so it ignores
// the ports, and reads no file but the included ones. It also returns the sorted names of the
// directives that were given.
func ForSimulation(directives []Directive) (c *Config, given []string, err error) {
	c = newConfig()
	for _, d := range directives {
		if err := c.applyDirective(settings.CanonicalName(d.Name), d.Args, 0); err != nil {
			return nil, nil, err
		}
	}
	c.chooseMode()
	given = slices.Collect(maps.Keys(c.given))
	for name, isGiven := range map[string]bool{"user": len(c.users) > 0, "rename-command": c.Names.Any(), "replicaof": c.primary != nil} {
		if isGiven && !c.given[name] {
			given = append(given, name)
		}
	}
	slices.Sort(given)
	return c, given, cmp.Or(c.Replication().Check(), c.Placement().Check())
}

// newConfig returns the default configuration.
func newConfig() *Config {
	var prefix [8]byte
	rand.Read(prefix[:]) // never fails
	c := &Config{Names: command.Names{Own: fmt.Sprintf("%x:", prefix)}, given: map[string]bool{}}
	for _, d := range settings.Definitions() {
		c.reset(&d)
	}
	c.Settings.StopWritesGiven = false
	return c
}

// reset gives a setting its default value.
func (c *Config) reset(d *settings.Definition) {
	value := defaultOf(d)
	if d.Name == "loop" {
		value = defaultLoop
	}
	if err := c.set(d, value); err != nil {
		panic("config: invalid default for " + d.Name + ": " + err.Error())
	}
}

func defaultOf(d *settings.Definition) string { return cmp.Or(d.ServerDefault, d.Default) }

func (c *Config) set(d *settings.Definition, value string) error {
	if err := settings.CheckLength(value); err != nil {
		return err
	}
	if d.Name == "bind" { // Flags keeps the value at startup, which the cluster bus uses
		err := c.Flags.set(d.Name, value)
		c.Settings.Bind = c.Bind.String()
		return err
	}
	if d.Changeable() {
		return c.Settings.Set(d.Name, value)
	}
	return c.Flags.set(d.Name, value)
}

// complete fills in the defaults that depend on other settings, and checks combinations.
func (c *Config) complete() error {
	if err := c.Replication().Check(); err != nil {
		return err
	}
	if err := c.Placement().Check(); err != nil {
		return fmt.Errorf("cluster-shards: %w", err)
	}
	if !c.Settings.AppendOnly && c.ConfigFile != "" && !c.given["save"] {
		ApplyRedisSavePoints(&c.Settings) // Redis would take snapshots with this file
	}
	c.warnOfPersistence()
	if c.Settings.Eviction.Samples > settings.MaxSamples {
		c.warnings = append(c.warnings, warning{"maxmemory-samples", fmt.Sprintf("at most %d keys are sampled", settings.MaxSamples)})
	}
	if err := c.checkUsers(); err != nil {
		return err
	}
	c.limitClients(MaxOpenClients())
	c.chooseMode()
	c.NodesFile = c.nodesFile()
	if err := c.completeReplicaOf(); err != nil {
		return err
	}
	if !c.given["appendfsync"] {
		c.Settings.AppendFsync = c.defaultFsync()
	}
	if err := c.completePorts(); err != nil {
		return err
	}
	return c.completeStandalone()
}

// defaultFsync returns the default of appendfsync. A node that replaces a Redis keeps its speed, and
// its risk in a power loss.
func (c *Config) defaultFsync() string {
	if c.HasRedisCommandLine() {
		return settings.FsyncEverySecond
	}
	return settings.FsyncAlways
}

// SavesNever reports whether the save points were cleared explicitly.
func (c *Config) SavesNever() bool { return c.given["save"] && c.Settings.Save == "" }

// HasSavePointsGiven reports whether save was set explicitly, to any value.
func (c *Config) HasSavePointsGiven() bool { return c.given["save"] }

// ApplyRedisSavePoints gives settings Redis's default for save.
func ApplyRedisSavePoints(s *settings.Settings) {
	s.Save = settings.UsualSavePoints
	s.DefaultSave = true
}

// PrefersDump reports whether the node runs under Redis's name with settings under which Redis
// would load its dump. Redis's default for appendonly is no.
func (c *Config) PrefersDump() bool {
	return c.namedRedis && (!c.given["appendonly"] || !c.Settings.AppendOnly)
}

// TakesRedisSavePoints reports whether the node has Redis's default for save because of its name.
// The image also gives that name to nodes that Ember's own settings form into a cluster. They need
// no dumps while they have a data log.
func (c *Config) TakesRedisSavePoints() bool {
	return c.HasRedisCommandLine() || (c.namedRedis && !c.Settings.AppendOnly)
}

// warnOfPersistence warns if Redis, whose default differs, would keep no keys on disk.
func (c *Config) warnOfPersistence() {
	if c.SavesNever() && !c.given["appendonly"] {
		c.warnings = append(c.warnings,
			warning{"save", "every change is still logged to disk: for keys in memory only, add --appendonly no"})
	}
}

// OnlyUnixSocket reports whether port 0 has Redis's meaning, that clients use the Unix socket and
// no TCP. It does under Redis's name and in a configuration file. Otherwise it picks a free port.
func (c *Config) OnlyUnixSocket() bool {
	likeRedis := c.namedRedis || c.portInFile
	return likeRedis && c.Port == 0 && c.TLSPort == 0 && c.UnixSocket != ""
}

// defaultClusterPort returns 0, which picks a free port, if the client port is also picked freely.
func (c *Config) defaultClusterPort() int {
	if port := cmp.Or(c.Port, c.TLSPort); port != 0 {
		return int(port) + BusPortOffset
	}
	return 0
}

// ClusterPortsByDefault returns the cluster ports that follow from port and from tls-port, if peers
// that are set up for Redis would look for the second. Otherwise it returns zeros.
func (c *Config) ClusterPortsByDefault() (plain, secure uint16) {
	usesTLS := c.Settings.BusTLS || (bool(c.Standalone) && c.Settings.ReplicationTLS)
	hasBoth := c.Port != 0 && c.TLSPort != 0 && int(max(c.Port, c.TLSPort))+BusPortOffset <= math.MaxUint16
	if !c.HasRedisCommandLine() || !usesTLS || !hasBoth || c.given["cluster-port"] {
		return 0, 0
	}
	return uint16(c.Port) + BusPortOffset, uint16(c.TLSPort) + BusPortOffset
}

// CheckClusterPort returns an error if the node cannot have a cluster bus.
func (c *Config) CheckClusterPort() error {
	if port := c.defaultClusterPort(); c.ClusterPort == 0 && port > math.MaxUint16 {
		return fmt.Errorf("port %d leaves no room for the cluster port, which defaults to port + %d: "+
			"use a port below %d, or set cluster-port",
			port-BusPortOffset, BusPortOffset, math.MaxUint16-BusPortOffset+1)
	}
	return nil
}

// completePorts fills in the cluster port and checks that all ports differ.
func (c *Config) completePorts() error {
	if err := c.CheckClusterPort(); err == nil {
		c.ClusterPort = cmp.Or(c.ClusterPort, PortNumber(c.defaultClusterPort()))
	} else if !c.StartsAlone() {
		return err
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

// LogWarnings logs the warnings about the configuration.
func (c *Config) LogWarnings(log *slog.Logger) {
	for _, w := range c.warnings {
		log.Warn("configuration", "directive", w.directive, "warning", w.text)
	}
}
