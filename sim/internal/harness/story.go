package harness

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
}

// Explain calls perform, which must run the script with the given configuration, and describes
// that run. If perform moves the script's faults and inputs in time, it must change the script.
func Explain(script *sim.Script, title string, perform func(sim.Config) (*sim.World, error)) (Story, error) {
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
	timeline := chunk.Timeline(world, script)
	meta.Story = timeline + "\n" + Legend(script.Plan.Faults)
	var page strings.Builder
	if err := view.WritePage(&page, meta, chunk); err != nil {
		return Story{}, err
	}
	return Story{Timeline: timeline, Page: page.String()}, nil
}

// abridge leaves out the beginning of a long timeline, which would bury the failure.
func abridge(timeline string, report *sim.Report) string {
	const most = 100
	lines := strings.SplitAfter(timeline, "\n")
	verdict := slices.IndexFunc(lines, func(line string) bool { return strings.HasSuffix(line, "  "+report.Signature()+"\n") })
	if verdict <= most {
		return timeline
	}
	return fmt.Sprintf("%12s  the saved run has %d earlier lines\n", "", verdict-most) + strings.Join(lines[verdict-most:], "")
}

// Legend says what the faults of a timeline mean, where their names do not.
func Legend(faults []sim.Fault) string {
	var lines []string
	for _, f := range faults {
		if line := gloss(f); line != "" && !slices.Contains(lines, line+"\n") {
			lines = append(lines, line+"\n")
		}
	}
	return strings.Join(lines, "")
}

func gloss(f sim.Fault) string {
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
	case f.Amount > 0:
		return fmt.Sprintf("%v amount=N: %s at the Nth send, write or sync that follows another in one event%s", f.Kind, effect, ending)
	}
	return fmt.Sprintf("%v: %s at once. The host boots when the fault ends.", f.Kind, effect)
}
