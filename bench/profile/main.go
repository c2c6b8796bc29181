package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"time"

	"github.com/ember-cluster/ember/bench/internal/commands"
	"github.com/ember-cluster/ember/bench/internal/load"
	"github.com/ember-cluster/ember/bench/internal/server"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, os.Args[1:], os.Stdout, os.Stderr)
	stop()
	if err != nil && !errors.Is(err, flag.ErrHelp) {
		fmt.Fprintln(os.Stderr, "profile:", err)
		os.Exit(1)
	}
}

// options holds the command-line flags.
type options struct {
	commands    commandList
	ember       string
	emberFlags  string
	out         string
	keys        int
	valueSize   int // bytes
	connections int
	pipeline    int
	seconds     int
	setup       server.Setup
	reconnect   bool
	// rows selects rows of the commands suite to profile instead of commands, or is nil.
	rows *regexp.Regexp
	// pgo is the file for the profile of the training mix, or empty.
	pgo string
}

// commandList is a repeatable flag.
type commandList []string

// String implements flag.Value.
func (l *commandList) String() string { return strings.Join(*l, ", ") }

// Set implements flag.Value.
func (l *commandList) Set(text string) error {
	if strings.TrimSpace(text) == "" {
		return errors.New("an empty command")
	}
	*l = append(*l, text)
	return nil
}

func parse(arguments []string, stderr io.Writer) (options, error) {
	o := options{}
	flags := flag.NewFlagSet("profile", flag.ContinueOnError)
	flags.SetOutput(stderr)
	flags.Var(&o.commands, "command", "command to profile, may be repeated; "+load.RandomNumber+
		" stands for a random number of twelve digits (default: SET and GET)")
	flags.StringVar(&o.ember, "ember", "", "path of embernode (default: build ./cmd/embernode)")
	flags.StringVar(&o.emberFlags, "ember-flags", "", "extra arguments for embernode, separated by spaces")
	flags.StringVar(&o.out, "out", filepath.Join("bench", "out"), "output directory")
	flags.IntVar(&o.keys, "keys", 1_000_000, "number of keys")
	flags.IntVar(&o.valueSize, "value-size", 64, "value size in bytes")
	flags.IntVar(&o.connections, "connections", 50, "number of connections")
	flags.IntVar(&o.pipeline, "pipeline", 16, "pipeline depth")
	flags.IntVar(&o.seconds, "seconds", 10, "duration of each profile")
	flags.BoolVar(&o.setup.Replica, "replica", false, "give the node a replica, turn the log on, and profile both nodes")
	flags.BoolVar(&o.setup.FsyncAlways, "synced", false, "sync each write, as a node does by default")
	flags.BoolVar(&o.setup.TLS, "tls", false, "connect with TLS; with --replica, the nodes use it too")
	flags.BoolVar(&o.reconnect, "reconnect", false, "open a connection for each pipeline; needs --tls")
	flags.Func("rows", "profile the rows of the commands suite that match a regular expression, with --keys elements",
		func(text string) (err error) {
			o.rows, err = regexp.Compile(text)
			return err
		})
	flags.StringVar(&o.pgo, "pgo", "", "run the training mix, and write the profile for profile-guided optimization to this file")
	if err := flags.Parse(arguments); err != nil {
		return o, err
	}
	if len(flags.Args()) > 0 {
		return o, fmt.Errorf("unexpected argument %q", flags.Arg(0))
	}
	if min(o.keys, o.valueSize, o.connections, o.pipeline, o.seconds) < 1 {
		return o, errors.New("keys, value size, connections, pipeline and seconds must be positive")
	}
	if o.rows != nil && (o.setup.Replica || o.setup.FsyncAlways || o.setup.TLS || o.commands != nil) {
		return o, errors.New("--rows excludes --replica, --synced, --tls and --command")
	}
	if o.reconnect && !o.setup.TLS {
		return o, errors.New("--reconnect needs --tls")
	}
	o.setup.NodeTLS = o.setup.TLS && o.setup.Replica
	if o.commands == nil {
		key := "key:" + load.RandomNumber
		o.commands = commandList{"SET " + key + " " + strings.Repeat("y", o.valueSize), "GET " + key}
	}
	return o, nil
}

func run(ctx context.Context, arguments []string, stdout, stderr io.Writer) error {
	o, err := parse(arguments, stderr)
	if err != nil {
		return err
	}
	if o.pgo != "" {
		return o.train(ctx, stdout, stderr)
	}
	directory, err := os.MkdirTemp("", "profile-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(directory)
	if err := os.MkdirAll(o.out, 0o777); err != nil {
		return err
	}
	fleet := server.NewFleet(directory, o.ember, strings.Fields(o.emberFlags), stderr)
	defer fleet.Stop()
	if o.rows != nil {
		return o.profileRows(ctx, fleet, stdout)
	}
	nodes, err := o.start(ctx, fleet)
	if err != nil {
		return err
	}
	if err := nodes[0].Fill(ctx, server.Strings(o.keys, o.valueSize, 0)); err != nil {
		return err
	}
	for _, text := range o.commands {
		if err := o.profile(ctx, nodes, strings.Fields(text), stdout); err != nil {
			return fmt.Errorf("%s: %w", text, err)
		}
	}
	return nil
}

// start returns the node to load, followed by its replica if it has one.
func (o options) start(ctx context.Context, fleet *server.Fleet) ([]*server.Server, error) {
	shard, err := fleet.StartSetup(ctx, server.Ember, o.setup)
	if err != nil {
		return nil, err
	}
	if !o.setup.Replica {
		return []*server.Server{shard.Primary}, nil
	}
	return []*server.Server{shard.Primary, shard.Replica}, nil
}

// profile loads the first node with one command and writes each node's profiles meanwhile.
func (o options) profile(ctx context.Context, nodes []*server.Server, command []string, stdout io.Writer) error {
	generator := load.Generator{
		Command: load.NewCommand(command...), Numbers: o.keys, Connections: o.connections, Pipeline: o.pipeline, Duration: o.duration(),
		Reconnect: o.reconnect,
	}
	name := strings.ToUpper(command[0])
	files, wait := o.record(ctx, nodes, name)
	sample, err := generator.Run(ctx, nodes[0])
	if err := errors.Join(err, wait()); err != nil {
		return err
	}
	_, err = fmt.Fprintf(stdout, "%s: %.0f requests/s, %v of CPU a request; %s\n",
		name, sample.Rate, sample.Processor, strings.Join(files, ", "))
	return err
}

// profileRows repeats rows of the commands suite on a standalone node, and writes its profiles
// meanwhile. They include the setup of the datasets.
func (o options) profileRows(ctx context.Context, fleet *server.Fleet, stdout io.Writer) error {
	node, err := fleet.StartSingle(ctx, server.Ember, "--appendonly", "no")
	if err != nil {
		return err
	}
	nodes := []*server.Server{node}
	selected := commands.Options{Rows: o.rows, Sizes: []int{o.keys}, Batch: 10 * time.Millisecond, Repeats: 5}
	files, wait := o.record(ctx, nodes, "rows")
	for end := time.Now().Add(o.duration()); err == nil && time.Now().Before(end); {
		_, err = commands.Measure(ctx, nodes, selected, io.Discard)
	}
	if err := errors.Join(err, wait()); err != nil {
		return err
	}
	_, err = fmt.Fprintf(stdout, "%s: %s\n", o.rows, strings.Join(files, ", "))
	return err
}

func (o options) duration() time.Duration { return time.Duration(o.seconds) * time.Second }

// record starts the profiles of each node. The files are complete when wait returns.
func (o options) record(ctx context.Context, nodes []*server.Server, name string) (files []string, wait func() error) {
	errs := make(chan error)
	for i, node := range nodes {
		prefix := filepath.Join(o.out, name) + []string{"", "-replica"}[i]
		cpu, allocs := prefix+"-cpu.pprof", prefix+"-allocs.pprof"
		go func() { errs <- writeProfile(ctx, node, "profile", o.duration(), cpu) }()
		go func() { errs <- writeProfile(ctx, node, "allocs", o.duration(), allocs) }()
		files = append(files, cpu, allocs)
	}
	return files, func() (err error) {
		for range files {
			err = errors.Join(err, <-errs)
		}
		return err
	}
}

func writeProfile(ctx context.Context, node *server.Server, name string, covered time.Duration, file string) error {
	out, err := os.Create(file)
	if err != nil {
		return err
	}
	return errors.Join(node.WriteProfile(ctx, name, covered, out), out.Close())
}
