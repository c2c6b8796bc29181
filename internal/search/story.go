package search

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/view"
)

// A Story describes a run to the user.
type Story struct {
	Timeline string
	Page     string // HTML; empty if the run could not be recorded
	// Causes has the texts of the lines that tell of faults and of what they have destroyed.
	Causes []string
}

// A Narrator returns the timeline of a run that has ended, and may add to its page.
type Narrator func(script *sim.Script, meta *view.Meta) string

// Explain calls perform, which must run the Script with the given configuration, and describes
// that run. If perform moves the Script's faults and inputs in time, it must change the Script.
// narrate may be nil.
func Explain(script *sim.Script, title string, narrate Narrator, perform func(sim.Config) (*sim.World, error)) (Story, error) {
	recorder := view.NewRecorder()
	world, err := perform(sim.Config{Observe: recorder.Observe})
	if err != nil {
		return Story{}, err
	}
	meta, err := view.NewMeta(world)
	if err != nil {
		return Story{}, err
	}
	meta.Title = title
	chunk := recorder.Take()
	story := Story{Causes: causes(&script.Plan)}
	if narrate != nil {
		story.Timeline = narrate(script, &meta)
	} else {
		story.Timeline = chunk.Timeline(world, script)
	}
	meta.Story = story.Timeline + "\n" + story.legend(script.Plan.Faults)
	var page strings.Builder
	if err := view.WritePage(&page, meta, chunk); err != nil {
		return Story{}, err
	}
	story.Page = page.String()
	return story, nil
}

// Outline describes a run of which only the Script and the report are left.
func Outline(script *sim.Script, report *sim.Report) Story {
	return Story{Timeline: view.Timeline(nil, script) + report.Ending(), Causes: causes(&script.Plan)}
}

func causes(plan *sim.Plan) (texts []string) {
	for _, f := range plan.Faults {
		_, text, _ := strings.Cut(f.String(), " ") // after the time
		texts = append(texts, text)
	}
	return texts
}

// abridge shortens a long timeline, which would bury the failure. It keeps the end, and the causes
// before that.
func abridge(timeline string, causes []string, report *sim.Report) string {
	const most = 100
	lines := strings.SplitAfter(timeline, "\n")
	verdict := slices.IndexFunc(lines, func(line string) bool { return strings.HasSuffix(line, "  "+report.Signature()+"\n") })
	if verdict <= most {
		return timeline
	}
	var kept strings.Builder
	omitted := 0
	for _, line := range lines[:verdict-most] {
		tells := func(cause string) bool {
			return strings.HasSuffix(strings.TrimSpace(line), "  "+strings.TrimSpace(cause))
		}
		if slices.ContainsFunc(causes, tells) {
			kept.WriteString(line)
		} else {
			omitted++
		}
	}
	if kept.Len() > 0 {
		fmt.Fprintf(&kept, "%12s  up to here, only faults and their effects are shown, and the saved run has %d more lines\n", "", omitted)
	} else {
		fmt.Fprintf(&kept, "%12s  the saved run has %d earlier lines\n", "", omitted)
	}
	return kept.String() + strings.Join(lines[verdict-most:], "")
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
