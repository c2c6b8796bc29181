package main

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/bench/internal/commands"
	"github.com/ember-cluster/ember/bench/internal/server"
)

// suite is a group of tests.
type suite struct {
	name string
	run  func(*bench, context.Context) ([]row, error)
}

// headlineSuite is the name of the default suite.
const headlineSuite = "headline"

// suites lists all suites. "full" leaves out the last.
var suites = []suite{
	{"pipelines", selection((*options).pipelineDepths)},
	{"types", (*bench).types},
	{"offered", (*bench).offered},
	{"memory", (*bench).memory},
	{"durability", (*bench).durability},
	{"synced", selection((*options).synced)},
	{"defaults", selection((*options).defaults)},
	{"migration", (*bench).migration},
	{"replication", (*bench).replication},
	{commandsSuite, (*bench).commands},
	{headlineSuite, selection((*options).chosenHeadline)},
	{soakSuite, (*bench).soak},
}

// throughputSuites are the suites that measure a selection of workloads.
var throughputSuites = []string{headlineSuite, "pipelines", "types", "synced", "defaults"}

func suiteNames() string {
	var names []string
	for _, s := range suites {
		names = append(names, s.name)
	}
	return strings.Join(names, ", ")
}

// findSuites returns the named suites.
func findSuites(names []string) ([]suite, error) {
	var found []suite
	for _, name := range names {
		switch i := slices.IndexFunc(suites, func(s suite) bool { return s.name == name }); {
		case name == "full":
			found = append(found, suites[:len(suites)-1]...)
		case i >= 0:
			found = append(found, suites[i])
		default:
			return nil, fmt.Errorf("unknown suite %q: %s or full", name, suiteNames())
		}
	}
	return found, nil
}

// bench runs the suites that the options select.
type bench struct {
	options
	fleet    *server.Fleet
	log      io.Writer
	versions map[string]string // by kind of server, once one has been started
	// clients names the programs that have sent the workloads.
	clients []string
	// commandResults are the results of the commands suite, once it has run.
	commandResults []commands.Result
}

// measure runs the suites one after the other.
func (b *bench) measure(ctx context.Context) (result, error) {
	r := b.newResult()
	for _, s := range b.suites {
		fmt.Fprintf(b.log, "suite %s\n", s.name)
		rows, err := s.run(b, ctx)
		if err != nil {
			return r, fmt.Errorf("suite %s: %w", s.name, err)
		}
		for i := range rows {
			rows[i].Suite = s.name
		}
		r.Rows = append(r.Rows, rows...)
	}
	r.Client, r.Commands = strings.Join(b.clients, " and "), b.commandResults
	for i, kind := range b.servers {
		r.Servers[i].Version = b.versions[kind]
	}
	return r, nil
}

// start starts one server of each kind, with the same data.
func (b *bench) start(ctx context.Context, filling server.Filling, settings ...string) ([]*server.Server, error) {
	fmt.Fprintf(b.log, "%s %s\n", filling.Name, strings.Join(settings, " "))
	started, err := b.fleet.StartAll(ctx, b.servers, filling, settings...)
	if err != nil {
		return nil, err
	}
	for _, s := range started {
		b.versions[s.Kind] = s.Version
	}
	return started, nil
}

// runLength returns the duration of one run of the generator or of a workload.
func (b *bench) runLength() time.Duration { return time.Duration(b.seconds * float64(time.Second)) }

// interleave samples the servers in turn, so that other activity on the machine affects them
// equally. The result is indexed by server.
func interleave[T any](ctx context.Context, servers []*server.Server, repeats int,
	take func(context.Context, *server.Server) (T, error)) ([][]T, error) {
	samples := make([][]T, len(servers))
	for range repeats {
		for i, s := range servers {
			sample, err := take(ctx, s)
			if err != nil {
				return nil, s.Explain(err)
			}
			samples[i] = append(samples[i], sample)
		}
	}
	return samples, nil
}
