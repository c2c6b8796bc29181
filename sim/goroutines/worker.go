package goroutines

import (
	"bytes"
	"encoding/gob"
	"fmt"
	"maps"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines/internal/emberabi"
	"github.com/ember-cluster/ember/sim/goroutines/internal/sockets"
	"github.com/ember-cluster/ember/sim/search"
)

// A worker is a process that performs one run for the driver. It reads a request from standard
// input and writes a response to responseDescriptor.
const responseDescriptor = 3

type request struct {
	Script sim.Script
	Until  uint64        // see sim.Config
	Budget time.Duration // of CPU time
	// Title, if not empty, asks for the story.
	Title string
	// Foreseen is Noted of an earlier request for the story, so that this one can leave notes out.
	Foreseen noteCount
	// Trace asks for the records.
	Trace bool
	// Switches asks for those that the run makes.
	Switches bool
	// Ordered sets Host.OrderedDirectories for all hosts.
	Ordered bool
}

type response struct {
	Error    string // why the run could not be performed
	Report   sim.Report
	Story    search.Story
	Records  []record
	Switches []emberabi.Switch
	Noted    noteCount
	Traffic  sockets.Traffic
	// Queried is the result of run.queriedDatabases.
	Queried []string
	// LostNames is set if a power loss has undone a change that ordered directories would have
	// kept.
	LostNames bool
	// Restarted is the result of run.restarted.
	Restarted bool
}

// A record is a line of the trace.
type record struct {
	Event uint64
	Hash  uint64 // of the run so far
	Line  string
}

// work is Run in a worker. It ends the test, because the code after Run is meant for the driver.
func work(t *testing.T, test *Test) {
	var asked request
	if err := gob.NewDecoder(os.Stdin).Decode(&asked); err != nil {
		t.Fatal("goroutines: reading the request: ", err)
	}
	r := &run{t: t, test: test, foreseen: asked.Foreseen, recordsSwitches: asked.Switches, hidesSwitches: asked.Trace}
	answer, err := r.answer(&asked)
	if err != nil {
		answer.Error = err.Error()
	}
	if err := gob.NewEncoder(os.NewFile(responseDescriptor, "response")).Encode(answer); err != nil {
		t.Fatal("goroutines: writing the response: ", err)
	}
	t.SkipNow() //nolint:forbidigo // the driver reports the result
}

func (r *run) answer(asked *request) (answer response, err error) {
	r.budget = asked.Budget
	for i := range r.test.Hosts {
		r.test.Hosts[i].OrderedDirectories = r.test.Hosts[i].OrderedDirectories || asked.Ordered
	}
	config := sim.Config{Until: asked.Until, Window: -1}
	if asked.Trace {
		config.Observe = func(rec *sim.Record) {
			// Output may differ, for example in addresses.
			if rec.Action != sim.ActionNote && r.world != nil {
				answer.Records = append(answer.Records, record{rec.Event, r.world.Hash(), rec.String()})
			}
		}
	}
	if asked.Title != "" {
		if asked.Foreseen.Accesses <= shownAccesses {
			r.accesses = shownAccesses + 1 // one more reveals that they are too many
		}
		var narrator search.Narrator
		if r.test.simulation == nil {
			narrator = r.narrate
		}
		answer.Story, err = search.Explain(&asked.Script, asked.Title, narrator, func(config sim.Config) (*sim.World, error) {
			return r.perform(config, &asked.Script)
		})
	} else {
		_, err = r.perform(config, &asked.Script)
	}
	if err != nil {
		return answer, err
	}
	answer.Report = r.world.Report(asked.Script.Scenario)
	answer.Noted = r.noted
	if r.test.simulation == nil {
		r.countFaults(&answer.Report, &asked.Script.Plan)
		answer.Traffic, answer.Queried = r.traffic(), r.queriedDatabases()
	}
	if answer.Traffic.Answers > 0 {
		answer.Report.Marks = maps.Collect(maps.All(answer.Report.Marks))
		answer.Report.Marks[markAnswer] = answer.Traffic.Answers
	}
	if asked.Switches {
		answer.Switches = r.kernel.Switches()
	}
	answer.Restarted = r.restarted()
	answer.LostNames = r.kernel.Hints() != ""
	if s := r.test.simulation; s != nil && s.Timeline != nil && asked.Title != "" {
		answer.Story.Timeline = s.Timeline() + answer.Report.Ending()
	}
	if stack := r.stack(); stack != "" {
		answer.Report.Detail += "\n" + stack
		answer.Story.Timeline += "\n" + stack
	}
	return answer, nil
}

// restarted reports whether a host that shares its variables has booted more than once.
func (r *run) restarted() bool {
	return slices.ContainsFunc(r.test.Hosts, func(h Host) bool { return h.sharesGlobals() && r.world.Host(h.Name).Boots() > 1 })
}

// stack returns the stack of the goroutine that failed the run, if there is one, and hints at the
// cause.
func (r *run) stack() string {
	failure := r.world.Failure()
	if failure == nil {
		return ""
	}
	text := failure.Stack + r.test.sharingHint(r.restarted()) + r.kernel.Hints()
	if hosts := r.kernel.HostsWithCleanups(); hosts != nil {
		text += "The run has ended at the failure, so the functions of t.Cleanup have not run on " + strings.Join(hosts, ", ") + ".\n"
	}
	return text
}

// replay is Run under SIM_REPLAY. It performs the run in this process, where a debugger can see it.
func replay(t *testing.T, test *Test, script sim.Script) {
	t.Helper()
	var stopAt uint64
	if text := os.Getenv(breakVariable); text != "" {
		var err error
		if stopAt, err = strconv.ParseUint(text, 10, 64); err != nil {
			t.Fatalf("goroutines: %s: %q is not the number of an event", breakVariable, text)
		}
	}
	// The trace is printed between events, because a simulated goroutine that prints holds the lock
	// of os.Stdout while its line is traced.
	var trace bytes.Buffer
	flush := func() { fmt.Fprintf(os.Stdout, "%s", trace.Next(trace.Len())) }
	r := &run{t: t, test: test, onEvent: func(number uint64) {
		flush()
		if stopAt != 0 && number >= stopAt {
			stopAt = 0
			runtime.Breakpoint()
		}
	}}
	world, err := r.perform(sim.Config{Observe: func(rec *sim.Record) { fmt.Fprintf(&trace, "%6d %v\n", rec.Event, rec) }}, &script)
	flush()
	if err != nil {
		t.Fatal("goroutines: ", err)
	}
	report := world.Report(script.Scenario)
	if report.Verdict != sim.OK {
		t.Errorf("%s\n%s\n%s", report.Signature(), report.Detail, r.stack())
	}
	t.Logf("%d events, hash %s", report.Events, report.Hash)
}
