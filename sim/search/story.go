package search

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/story"
	"github.com/ember-cluster/ember/sim/view"
)

// A Story describes a run to the user.
type Story struct {
	Timeline string
	Page     string // HTML; empty if the run could not be recorded
}

// A Narrator adds a service's calls to a run that has ended, and may add to its page.
type Narrator func(run *story.Run, meta *view.Meta)

// Explain calls perform, which must run the Script with the given configuration, and describes
// that run. If perform moves the Script's faults and inputs in time, it must change the Script.
// If narrate is nil, the story has the messages between the hosts.
func Explain(script *sim.Script, title string, narrate Narrator, perform func(sim.Config) (*sim.World, error)) (Story, error) {
	trace, recorder := story.NewTrace(), view.NewRecorder()
	observe, take := trace.Observe, trace.Chunk
	if narrate != nil {
		observe, take = recorder.Observe, recorder.Take
	}
	world, err := perform(sim.Config{Observe: observe})
	if err != nil {
		return Story{}, err
	}
	meta, err := view.NewMeta(world)
	if err != nil {
		return Story{}, err
	}
	meta.Title = title
	run := story.RunOf(world, script)
	if narrate != nil {
		narrate(&run, &meta)
	} else {
		run.Trace = trace
	}
	told := Tell(run, &meta)
	var page strings.Builder
	if err := view.WritePage(&page, meta, take()); err != nil {
		return Story{}, err
	}
	told.Page = page.String()
	return told, nil
}

// Tell returns the timeline of a run, and makes the page that meta describes open on its diagram.
func Tell(run story.Run, meta *view.Meta) Story {
	run.Unexplained = meta.Unexplained
	s := story.Tell(run)
	told := Story{Timeline: s.Text()}
	meta.Story, meta.Sequence = told.WithLegend(run.Plan.Faults), s.Steps()
	return told
}

// Outline describes a run of which only the Script and the report are left.
func Outline(script *sim.Script, report *sim.Report) Story {
	return Story{Timeline: story.Tell(story.Run{Report: *report, Plan: script.Plan}).Text()}
}

// WithLegend returns the timeline, and then what its faults mean.
func (s *Story) WithLegend(faults []sim.Fault) string {
	if legend := s.legend(faults); legend != "" {
		return s.Timeline + "\n" + legend
	}
	return s.Timeline
}

// legend says what the faults of a story mean, where their names do not.
func (s *Story) legend(faults []sim.Fault) string {
	namesCalls := strings.Contains(s.Timeline, ": the fault strikes during ")
	var lines []string
	for _, f := range faults {
		if f.Kind == sim.FaultPoint && !strings.Contains(s.Timeline, f.Point) { // a Narrator has told its effects instead
			continue
		}
		if line := gloss(f, namesCalls); line != "" && !slices.Contains(lines, line+"\n") {
			lines = append(lines, line+"\n")
		}
	}
	return strings.Join(lines, "")
}

func gloss(f sim.Fault, namesCalls bool) string {
	const ending = ", or else when the fault ends. The host boots when it ends."
	effect := "the power fails"
	if f.Kind == sim.FaultKill {
		effect = "the process is killed, and no write is lost,"
	}
	switch {
	case f.Kind == sim.FaultPoint:
		return fmt.Sprintf("point name=%s: the point is active in amount=N millionths of the host's events.", f.Point)
	case f.Kind == sim.FaultDiskSlow:
		return "disk-slow amount=Nx: a sync takes N times as long."
	case f.Kind == sim.FaultPause:
		return "pause: the whole process stands still, while its clocks run."
	case f.Kind == sim.FaultPartitionOneWay:
		return "partition-one-way: packets from the hosts to the peers, or else to all other hosts, are dropped."
	case f.Kind == sim.FaultClog:
		return "clog: packets are held until the fault ends."
	case f.Kind.Chance():
		return fmt.Sprintf("%v amount=Nppm: the fault strikes N of a million operations.", f.Kind)
	case f.Kind != sim.FaultCrash && f.Kind != sim.FaultKill:
		return ""
	case f.Point != "":
		return fmt.Sprintf("%v name=%s amount=N: %s at the host's Nth crash point %q%s", f.Kind, f.Point, effect, f.Point, ending)
	case f.Amount > 0 && namesCalls:
		return fmt.Sprintf("%v amount=N: %s during the call that the timeline names%s", f.Kind, effect, ending)
	case f.Amount > 0:
		return fmt.Sprintf("%v amount=N: %s at the Nth send, write or sync that follows another in one event%s", f.Kind, effect, ending)
	}
	return fmt.Sprintf("%v: %s at once. The host boots when the fault ends.", f.Kind, effect)
}
