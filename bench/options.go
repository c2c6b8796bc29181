package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ember-cluster/ember/bench/internal/commands"
	"github.com/ember-cluster/ember/bench/internal/server"
)

// options holds the command-line flags.
type options struct {
	servers     []string
	ember       string // a binary; built from ./cmd/embernode if empty
	emberFlags  []string
	suites      []suite
	rows        []string // of the headline suite
	client      string   // of the workloads; found in the PATH if empty
	tests       []string
	pipelines   []int
	connections int
	valueSize   int // bytes
	keys        int
	requests    int     // per unpipelined run of redis-benchmark
	threads     int     // of redis-benchmark
	seconds     float64 // per run of the generator or the headline suite
	rate        float64 // writes per second of the soak suite
	largeValue  int     // MiB
	repeats     int
	short       bool
	json        bool
	limit       time.Duration

	// fixedRequests is set if --requests was given. It then applies to the workloads too.
	fixedRequests  bool
	commandOptions commands.Options
}

// suiteDefaults are the defaults that differ if only one suite runs.
var suiteDefaults = map[string][]flagValue{
	headlineSuite: {{"seconds", "0.75"}, {"repeats", "5"}},
	soakSuite:     {{"seconds", "600"}, {"repeats", "1"}, {"keys", "500000"}, {"value-size", "4096"}},
}

// shortDefaults are the defaults under --short. They override suiteDefaults.
var shortDefaults = []flagValue{{"seconds", "0.4"}, {"repeats", "3"}, {"keys", "200000"}}

type flagValue struct{ flag, value string }

func parse(arguments []string, stderr io.Writer) (options, error) {
	o := options{}
	flags := flag.NewFlagSet("bench", flag.ContinueOnError)
	flags.SetOutput(stderr)
	chosen := flags.String("suite", headlineSuite, "suites to run: "+suiteNames()+", or full (all but soak)")
	rows := flags.String("rows", "", "rows of the headline suite to run (default: all): "+strings.Join(headlineNames(), ", ")+
		`; for the commands suite, a regular expression that matches "dataset: row"`)
	scale := flags.Float64("scale", 1, "factor for the commands suite's large sizes, 50,000 and 500,000 elements")
	batch := flags.Duration("batch", 10*time.Millisecond, "CPU time of one batch of the commands suite")
	logged := flags.Bool("logged", false, "run the commands suite with the log, and report the bytes that each row adds to it")
	flags.StringVar(&o.client, "client", "", "client of the throughput suites: a program, or "+generatorName+
		" for the built-in one (default: valkey-benchmark, else redis-benchmark; in the suites pipelines and types, "+
		"the built-in one for pipelined loads)")
	peers := flags.String("peers", os.Getenv(peersVariable), "directory whose redis/bin and valkey/bin are searched before the PATH; "+
		peersVariable+" gives the default")
	servers := flags.String("servers", "",
		"servers to compare, the last with the best of the others: redis, valkey, ember (default: those installed)")
	flags.StringVar(&o.ember, "ember", "", "path of embernode (default: build ./cmd/embernode)")
	emberFlags := flags.String("ember-flags", "", "extra arguments for embernode, separated by spaces")
	tests := flags.String("tests", "set,get", "redis-benchmark tests for the pipelines suite")
	pipelines := flags.String("pipelines", "1,16,64", "pipeline depths for the pipelines suite")
	flags.IntVar(&o.connections, "connections", 50, "number of connections")
	flags.IntVar(&o.valueSize, "value-size", 64, "value size in bytes; 4096 if only the soak suite runs")
	flags.IntVar(&o.keys, "keys", 1_000_000, "number of keys; 500,000 if only the soak suite runs")
	flags.Float64Var(&o.rate, "rate", 5000, "writes per second of the soak suite")
	flags.IntVar(&o.requests, "requests", 300_000,
		"requests per redis-benchmark run without pipelining; pipelined runs send up to 8 times as many")
	flags.IntVar(&o.threads, "client-threads", 0, "redis-benchmark threads; if not 0, pipelined runs also use redis-benchmark instead of the built-in generator")
	flags.Float64Var(&o.seconds, "seconds", 5,
		"duration of each run; 0.75 if only the headline suite runs, 600 if only the soak suite does")
	flags.IntVar(&o.largeValue, "large-value", 256, "size in MiB of the migration suite's large value")
	flags.IntVar(&o.repeats, "repeats", 3,
		"number of runs, of which the median is reported, or in the commands suite the mean; 5 if only the headline suite runs, "+
			"1 if only the soak suite does")
	flags.BoolVar(&o.short, "short", false, "default to --seconds 0.4 --repeats 3 --keys 200000, and omit the rows with WAIT and WAITAOF")
	flags.BoolVar(&o.json, "json", false, "print JSON instead of Markdown")
	flags.DurationVar(&o.limit, "limit", time.Hour, "give up after this time")
	if err := flags.Parse(arguments); err != nil {
		return o, err
	}
	given := map[string]bool{}
	flags.Visit(func(f *flag.Flag) { given[f.Name] = true })
	o.fixedRequests = given["requests"]
	// These flags imply the suites for which they were made.
	if !given["suite"] && (given["tests"] || given["pipelines"] || given["requests"] || given["client-threads"]) {
		*chosen = "pipelines"
	}
	defaults := suiteDefaults[*chosen]
	if o.short {
		defaults = slices.Concat(defaults, shortDefaults)
	}
	for _, d := range defaults {
		if given[d.flag] {
			continue
		}
		if err := flags.Set(d.flag, d.value); err != nil {
			return o, err
		}
	}
	if *peers != "" {
		if err := usePeers(*peers); err != nil {
			return o, err
		}
	}
	o.servers, o.tests, o.emberFlags = split(*servers), split(*tests), strings.Fields(*emberFlags)
	if o.servers == nil {
		o.servers = server.Installed()
	}
	var err error
	if o.suites, err = findSuites(split(*chosen)); err != nil {
		return o, err
	}
	if o.runs(commandsSuite) {
		large := int(*scale * 50_000)
		if large < 20 || *batch <= 0 {
			return o, errors.New("the scale must be at least 0.0004, and the batch positive")
		}
		o.commandOptions = commands.Options{Sizes: []int{10, large, 10 * large}, Batch: *batch, Repeats: o.repeats, Logged: *logged}
		if o.commandOptions.Rows, err = regexp.Compile(*rows); err != nil {
			return o, err
		}
	} else if given["scale"] || given["batch"] || given["logged"] {
		return o, errors.New("--scale, --batch and --logged apply only to the commands suite")
	}
	if o.runs(headlineSuite) {
		o.rows = split(*rows)
		for _, name := range o.rows {
			if !slices.Contains(headlineNames(), name) {
				return o, fmt.Errorf("unknown row %q: %s", name, strings.Join(headlineNames(), ", "))
			}
		}
		o.commandOptions.Rows = regexp.MustCompile("") // --rows has named headline rows
	} else if given["rows"] && !o.runs(commandsSuite) {
		return o, errors.New("--rows applies only to the headline suite and the commands suite")
	}
	if given["client"] && !slices.ContainsFunc(throughputSuites, o.runs) {
		return o, errors.New("--client applies only to the suites " + strings.Join(throughputSuites, ", "))
	}
	if !(o.rate > 0) || (given["rate"] && !o.runs(soakSuite)) {
		return o, errors.New("--rate must be positive, and applies only to the soak suite")
	}
	for _, text := range split(*pipelines) {
		pipeline, err := strconv.Atoi(text)
		if err != nil || pipeline < 1 {
			return o, fmt.Errorf("pipeline %q is not a positive number", text)
		}
		o.pipelines = append(o.pipelines, pipeline)
	}
	return o, o.check(flags.Args())
}

// runs reports whether a suite is selected.
func (o options) runs(name string) bool {
	return slices.ContainsFunc(o.suites, func(s suite) bool { return s.name == name })
}

// minKeys is enough for every suite to have some keys.
const minKeys = 1000

func (o options) check(rest []string) error {
	switch {
	case len(rest) > 0:
		return fmt.Errorf("unexpected argument %q", rest[0])
	case len(o.suites) == 0 || len(o.tests) == 0 || len(o.pipelines) == 0:
		return errors.New("no suites, no tests or no pipelines: nothing to measure")
	case o.keys < minKeys:
		return fmt.Errorf("%d keys are too few: at least %d", o.keys, minKeys)
	case min(o.connections, o.valueSize, o.requests, o.repeats, o.largeValue) < 1 || !(o.seconds > 0) || o.largeValue > 512:
		return errors.New("connections, value size, requests, repeats, seconds and the large value must be positive, the last at most 512")
	}
	return nil
}

func split(list string) []string {
	if list == "" {
		return nil
	}
	return strings.Split(list, ",")
}
