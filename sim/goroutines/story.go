package goroutines

import (
	"net"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines/internal/emberabi"
	"github.com/ember-cluster/ember/sim/goroutines/internal/kernel"
	"github.com/ember-cluster/ember/sim/goroutines/internal/postgres"
	"github.com/ember-cluster/ember/sim/story"
	"github.com/ember-cluster/ember/sim/story/timeline"
	"github.com/ember-cluster/ember/sim/view"
)

// RecordCall adds a call that the caller's host has served to the report of a failure. It is for
// protocols other than HTTP, PostgreSQL and Redis, which the simulator reads by itself. client is
// the remote address of the connection. RecordCall does nothing outside a simulation.
func RecordCall(client net.Addr, description string) {
	kernel.Report(emberabi.CallServed, client.String(), description)
}

// A callObserver is a kernel.CallObserver that adds the calls to a log.
type callObserver struct{ *story.Log }

func (o callObserver) Report(h *sim.Host, cause int, report string) (number int) {
	kind, rest, _ := strings.Cut(report, emberabi.FieldSeparator)
	fields := func(n int) []string { return strings.SplitN(rest, emberabi.FieldSeparator, n) }
	switch {
	case kind == emberabi.HTTPHandled, kind == emberabi.HTTPReturned:
		o.Ended(h, kind == emberabi.HTTPHandled, fields(3))
	case !h.Tracing():
		return 1 // the program must make the same reports as in a traced run
	case kind == emberabi.HTTPSent:
		return o.Requested(h, cause, fields(6))
	case kind == emberabi.HTTPArrived:
		return o.Arrived(h, fields(3))
	case kind == emberabi.CallServed:
		o.Served(h, fields(2))
	}
	return 0
}

// narrate is the search.Narrator of a Test. It adds the calls between the hosts, and what the kernel
// has noted.
func (r *run) narrate(told *story.Run, meta *view.Meta) {
	told.Calls, told.Notes = &r.calls, slices.Clone(r.notes)
	told.Clients, told.Preparer, told.Checker = r.test.clientNames(), preparerName, checkerName
	for _, in := range told.Plan.Inputs {
		if isTermination(in) {
			text := "input " + in.Host + " " + kernel.InputTerminate
			note := story.Note{At: in.At, To: in.Host, Text: text, Link: timeline.Essential, IsFault: true}
			told.Notes = slices.Insert(told.Notes, 0, note)
		}
	}
	told.Plan.Inputs = slices.DeleteFunc(told.Plan.Inputs, isTermination)
	told.Plan.Faults = slices.DeleteFunc(told.Plan.Faults, countsStrikes)
	meta.Detail += r.pageDetail
}

// countsStrikes reports whether reports tell of the calls that a fault has struck, instead of the
// period in which it could.
func countsStrikes(f sim.Fault) bool {
	return f.Kind == sim.FaultPoint && (postgres.IsPoint(f.Point) || f.Point == pointLoseReply)
}

// resolve returns the only host with an alias, or "".
func (test *Test) resolve(name string) string {
	if hosts := test.aliases()[strings.ToLower(name)]; len(hosts) == 1 {
		return hosts[0]
	}
	return ""
}
