package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/bench/load"
	"github.com/ember-cluster/ember/bench/server"
)

// headlineLoad is one row of the headline table.
type headlineLoad struct {
	name       string // for --rows
	command    string // SET, GET, XADD or ZADD
	pipeline   int
	valueSize  int  // bytes, or 0 for --value-size
	replicated bool // with a replica and the log
	oneClient  bool
}

// headlineLoads lists the replicated loads last, so that each set of servers starts only once.
var headlineLoads = []headlineLoad{
	{name: "get", command: "GET", pipeline: 1},
	{name: "set", command: "SET", pipeline: 1},
	{name: "get-p16", command: "GET", pipeline: 16},
	{name: "set-p16", command: "SET", pipeline: 16},
	{name: "zadd-p16", command: "ZADD", pipeline: 16},
	{name: "xadd-p16", command: "XADD", pipeline: 16},
	{name: "get-100k", command: "GET", pipeline: 1, valueSize: 100_000},
	{name: "set-100k", command: "SET", pipeline: 1, valueSize: 100_000},
	{name: "replica-p16", command: "SET", pipeline: 16, replicated: true},
	{name: "replica", command: "SET", pipeline: 1, replicated: true},
	{name: "replica-4k", command: "SET", pipeline: 1, valueSize: 4000, replicated: true},
	{name: "replica-one", command: "SET", pipeline: 1, replicated: true, oneClient: true},
}

// testWait is the one-client load in which the peers wait for their replica, as Ember always does.
const testWait = "the same, peers with `WAIT 1`"

func headlineNames() string {
	var names []string
	for _, l := range headlineLoads {
		names = append(names, l.name)
	}
	return strings.Join(names, ", ")
}

// findHeadlineLoads returns the named loads in the order of the table, or all if none is named.
func findHeadlineLoads(names []string) ([]headlineLoad, error) {
	for _, name := range names {
		if !slices.ContainsFunc(headlineLoads, func(l headlineLoad) bool { return l.name == name }) {
			return nil, fmt.Errorf("unknown row %q: %s", name, headlineNames())
		}
	}
	return slices.DeleteFunc(slices.Clone(headlineLoads), func(l headlineLoad) bool {
		return names != nil && !slices.Contains(names, l.name)
	}), nil
}

// title returns the load's name in the table.
func (l headlineLoad) title() string {
	title := l.command
	if l.replicated {
		title = "replica and log: " + title
	}
	if l.valueSize > 0 {
		title += fmt.Sprintf(" of %d kB", l.valueSize/1000)
	}
	if l.pipeline > 1 {
		title += fmt.Sprintf(", P=%d", l.pipeline)
	}
	if l.oneClient {
		title += ", one client"
	}
	return title
}

// headlineRun is a headlineLoad with the options applied.
type headlineRun struct {
	headlineLoad
	client            client
	keys, connections int
	size              int // of a value, in bytes
}

func (b *bench) newHeadlineRun(l headlineLoad, c client) headlineRun {
	r := headlineRun{headlineLoad: l, client: c, connections: b.connections, size: cmp.Or(l.valueSize, b.valueSize)}
	// Larger values have fewer keys, so that all servers fit into memory at once.
	switch {
	case l.valueSize == 0:
		r.keys = b.keys / 10
	case l.valueSize < 10_000:
		r.keys = b.keys / 100
	default:
		r.keys = b.keys / 1000
	}
	if l.oneClient {
		r.connections = 1
	}
	return r
}

// words returns the command with its arguments.
func (r headlineRun) words() []string {
	key, value := "key:"+load.RandomNumber, strings.Repeat("y", r.size)
	switch r.command {
	case "GET":
		return []string{"GET", key}
	case "XADD":
		return []string{"XADD", "stream", "*", "field", value}
	case "ZADD":
		return []string{"ZADD", "zset", load.RandomNumber, element}
	}
	return []string{"SET", key, value}
}

// filling returns the data that the command reads or overwrites.
func (r headlineRun) filling() server.Filling {
	switch r.command {
	case "XADD":
		return server.Strings(0, 0, 0)
	case "ZADD":
		return server.LargeCollection("zset", r.keys)
	}
	return server.Strings(r.keys, r.size, 0)
}

// load returns a load of the given number of requests. The generator runs for the duration instead.
// If wait is set, each request is followed by WAIT 1.
func (r headlineRun) load(requests int, duration time.Duration, wait bool) load.Load {
	if r.client.program == generatorName {
		return load.Generator{
			Command: load.NewCommand(r.words()...), Numbers: r.keys, Connections: r.connections, Pipeline: r.pipeline, Duration: duration,
		}
	}
	command := r.words()
	switch {
	case wait:
		command, requests = append(command, ";", "WAIT", "1", "0"), 2*requests
	case r.command == "SET" || r.command == "GET":
		command = []string{strings.ToLower(r.command)} // the built-in test takes values of any size
	}
	return load.Benchmark{
		Program: r.client.program, Command: command, Connections: r.connections, Pipeline: r.pipeline,
		ValueSize: r.size, Keys: r.keys, Total: requests,
	}
}
