package simcommand

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/ember-cluster/ember/internal/search"
	"github.com/ember-cluster/ember/sim/view"
)

// viewCommand writes a run as an HTML page.
type viewCommand struct {
	Simulating
	File     string   `arg:"" optional:"" help:"Run saved by run --save or shrink. Without a file, a seed is run." type:"existingfile"`
	Seed     *uint64  `help:"Seed to run (default: random)."`
	Settings Settings `embed:""`
	Output   string   `help:"HTML file to write." short:"o" default:"run.html"`
}

// Run executes the command.
func (c *viewCommand) Run(s *Session) error {
	recorder := view.NewRecorder()
	run, err := c.execute(s, Watch{Observe: recorder.Observe})
	if err != nil {
		return err
	}
	meta, err := run.meta()
	if err != nil {
		return err
	}
	if err := writePage(c.Output, meta, recorder.Take()); err != nil {
		return err
	}
	outcome := run.outcome
	s.exit = exitCodes[outcome.Verdict]
	fmt.Fprintf(s.Out, "%s: %s, %d events, verdict %s\n", c.Output, meta.Title, outcome.Events, outcome.Verdict)
	return nil
}

// describedRun is the outcome of a run with the lines that describe it on the page.
type describedRun struct {
	outcome            *Outcome
	summary, reproduce string
	// short is set for a saved run that is small enough to read line by line.
	short bool
}

// shortPlan is the most faults and inputs that a short run has.
const shortPlan = 50

// execute runs the saved file or the seed.
func (c *viewCommand) execute(s *Session, watch Watch) (describedRun, error) {
	if c.File != "" {
		script, err := s.readScript(c.File)
		if err != nil {
			return describedRun{}, err
		}
		outcome, err := s.simulator.Protocol.Replay(script, watch)
		short := len(script.Plan.Faults)+len(script.Plan.Inputs) <= shortPlan
		return describedRun{outcome: outcome, summary: "replay of " + c.File, reproduce: s.replayLine(c.File), short: short}, err
	}
	scenario, err := c.Settings.Resolve()
	if err != nil {
		return describedRun{}, err
	}
	if scenario.Draw == nil {
		return describedRun{}, fmt.Errorf("scenario %s consists of many runs and cannot be shown as one", scenario.Name)
	}
	if c.Seed == nil {
		seed := search.RandomSeed()
		c.Seed = &seed
	}
	outcome, err := scenario.Run(*c.Seed, watch)
	return describedRun{outcome: outcome, summary: scenario.Summary, reproduce: s.reproduce(c.Settings, *c.Seed)}, err
}

// meta describes the run as `embersim run` does.
func (r describedRun) meta() (view.Meta, error) {
	meta, err := r.outcome.Meta()
	if err != nil {
		return meta, err
	}
	meta.Title = fmt.Sprintf("%s, seed %d", r.outcome.Scenario, r.outcome.Seed)
	o := r.outcome
	if r.short && meta.Failure != nil {
		// The page then opens with the whole run, because a failure's cause may be long before it.
		meta.Story = o.Timeline()
	}
	meta.Lines = []string{
		"verdict: " + o.describeVerdict(), "scenario: " + r.summary,
		"setting: " + strings.Join(o.Setting, "; "), "faults: " + describeFaults(o.Faults),
	}
	for _, count := range o.Counts() {
		meta.Lines = append(meta.Lines, count.Name+": "+count.Text)
	}
	meta.Lines = append(meta.Lines,
		fmt.Sprintf("events: %d in %v, hash %s", o.Events, o.VirtualTime.Round(time.Millisecond), o.Hash),
		"reproduce: "+r.reproduce)
	return meta, nil
}

// writePage writes a page to a file.
func writePage(path string, meta view.Meta, chunks ...view.Chunk) error {
	file, err := os.Create(path)
	if err != nil {
		return err
	}
	buffered := bufio.NewWriterSize(file, 1<<20)
	return errors.Join(view.WritePage(buffered, meta, chunks...), buffered.Flush(), file.Close())
}
