package simcommand

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/internal/textfile"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/internal/live"
	"github.com/ember-cluster/ember/sim/search"
)

// maxFileSize limits a .sim file, in bytes.
const maxFileSize = 256 << 20

// A File is a .sim file: a saved run, or a scenario that leaves its details to the seed. It takes
// the place of a command's Settings.
type File struct {
	Name, Summary string
	// Seed is nil unless the file has one.
	Seed *uint64
	// Version is that of the program that has saved the file, or empty.
	Version string
	// Warnings are printed when the file is read.
	Warnings []string
	// Setting is added to that of each Outcome.
	Setting []string
	// Draw returns the Script for a seed.
	Draw func(seed uint64) (sim.Script, error)
	// Duration is the virtual time at which the faults end, or 0 if that is not known.
	Duration time.Duration

	path    string
	session *Session
	// actions has the lines with which the live page has saved what its user did.
	actions []live.Action
}

// A FileParser is a Protocol whose files can have more than a saved run does.
type FileParser interface {
	// ParseFile parses the lines of a file. Its errors include the path.
	ParseFile(path string, lines []string) (*File, error)
}

// ReadFile reads a .sim file, or standard input if path is "-". The flag --scenario overrides the
// scenario that the file names.
func (s *Session) ReadFile(path string) (*File, error) {
	lines, err := readLines(path)
	isScenario := func(scenario Scenario) bool { return scenario.Name == path }
	if errors.Is(err, fs.ErrNotExist) && slices.ContainsFunc(s.simulator.Protocol.Scenarios(), isScenario) {
		return nil, fmt.Errorf("there is no file %s: for the scenario of that name, use --scenario %[1]s", path)
	}
	if cause, ok := errors.AsType[*fs.PathError](err); ok {
		err = cause.Err
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	actions, lines, err := live.CutActions(lines)
	if err != nil {
		return nil, fmt.Errorf("%s, %w", path, err)
	}
	parse := parseSavedRun
	if parser, ok := s.simulator.Protocol.(FileParser); ok {
		parse = parser.ParseFile
	}
	f, err := parse(path, lines)
	if err != nil {
		return nil, err
	}
	f.path, f.session, f.actions = path, s, actions
	f.Name = cmp.Or(s.scenario, f.Name)
	if known := s.simulator; f.Version != known.Version && f.Version != "" {
		s.note(fmt.Sprintf("%s was saved by %s %s, but this is %s: the run may differ", path, known.Subject, f.Version, known.Version))
	}
	for _, warning := range f.Warnings {
		s.note(warning)
	}
	return f, nil
}

func parseSavedRun(path string, lines []string) (*File, error) {
	script, err := sim.ParseScript(strings.Join(lines, "\n"))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	draw := func(seed uint64) (sim.Script, error) {
		drawn := script.Clone()
		drawn.Seed = seed
		return drawn, nil
	}
	return &File{Name: script.Scenario, Summary: "replay of " + path, Seed: &script.Seed, Version: script.Version, Draw: draw}, nil
}

func readLines(path string) ([]string, error) {
	file := os.Stdin
	if path != "-" {
		var err error
		if file, err = os.Open(path); err != nil {
			return nil, err
		}
		defer file.Close()
	}
	content, err := io.ReadAll(io.LimitReader(file, maxFileSize+1))
	if err != nil {
		return nil, err
	}
	if len(content) > maxFileSize {
		return nil, fmt.Errorf("the file is too large to run: the limit is %d MB", maxFileSize>>20)
	}
	return textfile.Lines(content)
}

// Arguments implements Settings.
func (f *File) Arguments() []string {
	if f.session.scenario != "" {
		return []string{search.PathArgument(f.path), "--scenario", f.session.scenario}
	}
	return []string{search.PathArgument(f.path)}
}

// Resolve implements Settings.
func (f *File) Resolve() (Scenario, error) {
	usual := f.session.simulator.Protocol.Scenarios()[0]
	return Scenario{Name: f.Name, Summary: f.Summary, Run: f.Run, Draw: f.script, Marks: usual.Marks, Meanings: usual.Meanings}, nil
}

// script returns the run of a seed, with the actions of a live run in its plan.
func (f *File) script(seed uint64) (sim.Script, error) {
	script, err := f.Draw(seed)
	script.Scenario = f.Name
	if f.actions != nil {
		script.Plan = live.AddToPlan(script.Plan, f.actions)
	}
	return script, err
}

// Run runs the file with a seed.
func (f *File) Run(seed uint64, watch Watch) (*Outcome, error) {
	draw := f.script
	if f.actions != nil && f.Seed != nil && seed == *f.Seed { // only then do their events mean anything
		draw = f.Draw
		watch.Observe = live.Repeat(f.actions, watch.Observe)
	}
	script, err := draw(seed)
	script.Scenario = f.Name
	var outcome *Outcome
	if err == nil {
		outcome, err = f.session.simulator.Protocol.Replay(script, watch)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", f.path, err)
	}
	outcome.Setting = append(outcome.Setting, f.Setting...)
	return outcome, nil
}

// chooseSeed returns the seed of the command line, or else the file's, or else a random one.
func (f *File) chooseSeed(flag *uint64) uint64 {
	if seed := cmp.Or(flag, f.Seed); seed != nil {
		return *seed
	}
	return search.RandomSeed()
}

// reproduce returns the command line that reproduces a run of the file.
func (f *File) reproduce(seed uint64) string {
	if f.Seed != nil && *f.Seed == seed {
		return f.session.replayLine(f.path)
	}
	return f.session.reproduce(f, seed)
}

// flagsBeside returns an error if the command line has flags that a file decides instead.
func flagsBeside(path string, flags Settings) error {
	for _, arg := range flags.Arguments() {
		if strings.HasPrefix(arg, "--") && arg != "--scenario" {
			return fmt.Errorf("%s has no effect with a file: edit %s instead", arg, path)
		}
	}
	return nil
}

// readBeside is like readInstead, but only warns of the flags, which view and shrink have always
// accepted with a file.
func (s *Session) readBeside(path string, flags Settings) (*File, error) {
	if err := flagsBeside(path, flags); err != nil {
		s.note(err.Error())
	}
	return s.ReadFile(path)
}

// readInstead reads the file that a command has got instead of flags.
func (s *Session) readInstead(path string, flags Settings) (*File, error) {
	if err := flagsBeside(path, flags); err != nil {
		return nil, err
	}
	return s.ReadFile(path)
}

// isSameFile reports whether two paths name one existing file.
func isSameFile(a, b string) bool {
	first, errFirst := os.Stat(a)
	second, errSecond := os.Stat(b)
	return errFirst == nil && errSecond == nil && os.SameFile(first, second)
}
