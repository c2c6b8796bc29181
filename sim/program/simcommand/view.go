package simcommand

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/search"
	"github.com/ember-cluster/ember/sim/story"
	"github.com/ember-cluster/ember/sim/view"
)

// viewCommand writes a run as an HTML page.
type viewCommand struct {
	Simulating
	File     string   `arg:"" optional:"" help:"A .sim file: a scenario, or a run saved by run --save or shrink." type:"existingfile"`
	Seed     *uint64  `help:"Seed to run (default: the file's, or else random)."`
	Settings Settings `embed:""`
	Output   string   `help:"HTML file to write." short:"o" default:"run.html"`
}

// Run executes the command.
func (c *viewCommand) Run(s *Session) error {
	if isSameFile(c.Output, c.File) {
		return fmt.Errorf("-o would overwrite %s with its page", c.File)
	}
	run, err := c.execute(s)
	if err != nil {
		return err
	}
	meta, _, err := run.describe()
	if err != nil {
		return err
	}
	if err := writePage(c.Output, meta, run.chunk); err != nil {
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
	chunk              view.Chunk
	// trace is set for a saved run, whose failure has a story.
	trace *story.Trace
}

// replayForPage runs a Script, and records what its page and its story need.
func (s *Session) replayForPage(script sim.Script) (describedRun, error) {
	trace := story.NewTrace()
	outcome, err := s.simulator.Protocol.Replay(script, Watch{Observe: trace.Observe})
	return describedRun{outcome: outcome, chunk: trace.Chunk(), trace: trace}, err
}

// execute runs the saved file or the seed.
func (c *viewCommand) execute(s *Session) (describedRun, error) {
	if c.File != "" {
		file, err := s.readBeside(c.File, c.Settings)
		if err != nil {
			return describedRun{}, err
		}
		seed, trace := file.chooseSeed(c.Seed), story.NewTrace()
		outcome, err := file.Run(seed, Watch{Observe: trace.Observe})
		run := describedRun{outcome: outcome, summary: file.Summary, reproduce: file.reproduce(seed), chunk: trace.Chunk()}
		if err == nil && !outcome.MissesTarget {
			run.trace = trace
		}
		return run, err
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
	recorder := view.NewRecorder()
	outcome, err := scenario.Run(*c.Seed, Watch{Observe: recorder.Observe})
	reproduce := s.reproduce(c.Settings, *c.Seed)
	return describedRun{outcome: outcome, chunk: recorder.Take(), summary: scenario.Summary, reproduce: reproduce}, err
}

// describe describes the run as `embersim run` does, and tells the story of its failure.
func (r describedRun) describe() (meta view.Meta, told search.Story, err error) {
	o := r.outcome
	if meta, err = o.Meta(); err != nil {
		return meta, told, err
	}
	meta.Title = fmt.Sprintf("%s, seed %d", o.Scenario, o.Seed)
	if r.trace != nil && o.Verdict != sim.OK {
		run := o.Narration()
		run.Trace = r.trace
		told = search.Tell(run, &meta)
	}
	meta.Lines = []string{"verdict: " + o.describeVerdict(), "scenario: " + r.summary}
	name := ""
	for _, count := range o.overview() {
		name = cmp.Or(count.Name, name)
		meta.Lines = append(meta.Lines, name+": "+count.Text)
	}
	meta.Lines = append(meta.Lines,
		fmt.Sprintf("events: %d in %v, hash %s", o.Events, o.VirtualTime.Round(time.Millisecond), o.Hash),
		"reproduce: "+r.reproduce)
	return meta, told, nil
}

// overview returns the setting, the faults and the main statistics of a run.
func (o *Outcome) overview() []Count {
	faults := Count{Name: "faults", Text: describeFaults(o.Faults)}
	if o.Brief != nil {
		return o.Brief(faults)
	}
	return append([]Count{{Name: "setting", Text: strings.Join(o.Setting, "; ")}, faults}, o.Counts()...)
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
