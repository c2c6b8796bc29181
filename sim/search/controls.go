package search

import (
	"fmt"
	"os"
	"runtime"
	"strconv"
	"time"
)

// A Control is something that the user can set for any search, with a flag or a variable.
type Control struct {
	Flag, Variable string
	// Value shows the form of the value. It is empty if the flag takes none.
	Value string
	Help  string
	parse func(c *Controls, text string) error
}

// The controls. The help of the commands and the manual's table are made from these rows.
var (
	Seeds = &Control{
		Flag: "seeds", Variable: "SIM_SEEDS", Value: "A..B",
		Help:  `Run these seeds. With "fresh", run other seeds each time.`,
		parse: (*Controls).parseSeeds,
	}
	For = &Control{
		Flag: "for", Variable: "SIM_FOR", Value: "10m",
		Help:  "Run seeds for this long, in each test or scenario.",
		parse: func(c *Controls, text string) error { return parseDuration(&c.For, text) },
	}
	Jobs = &Control{
		Flag: "jobs", Variable: "SIM_JOBS", Value: "N",
		Help:  "Perform N runs at once (default: one for each core).",
		parse: (*Controls).parseJobs,
	}
	ShardControl = &Control{
		Flag: "shard", Variable: "SIM_SHARD", Value: "I/N",
		Help:  `Run every Nth seed, from the Ith on. With "auto", the job scheduler sets both.`,
		parse: (*Controls).parseShard,
	}
	KeepGoing = &Control{
		Flag: "keep-going", Variable: "SIM_KEEP_GOING",
		Help:  "Go on after a failure, and report one run for each check that fails.",
		parse: (*Controls).parseKeepGoing,
	}
	ShrinkFor = &Control{
		Flag: "shrink-for", Variable: "SIM_SHRINK_FOR", Value: "5m",
		Help:  "Shrink a failure for this long, instead of for a minute of CPU time.",
		parse: func(c *Controls, text string) error { return parseDuration(&c.ShrinkFor, text) },
	}
	Budget = &Control{
		Flag: "budget", Variable: "SIM_BUDGET", Value: "10m",
		Help:  "Fail a run once it has used this much CPU time.",
		parse: func(c *Controls, text string) error { return parseDuration(&c.Budget, text) },
	}
	Replay = &Control{
		Flag: "replay", Variable: "SIM_REPLAY", Value: "RUN",
		Help:  "Repeat one run instead of searching: a seed, or what a failure has left.",
		parse: func(c *Controls, text string) error { c.Replay = text; return nil },
	}
	Save = &Control{
		Flag: "save", Variable: "SIM_SAVE", Value: "DIR",
		Help:  "Save the shrunk failures below DIR, with the results for the command report.",
		parse: func(c *Controls, text string) error { c.Save = text; return nil },
	}

	AllControls = []*Control{Seeds, For, Jobs, ShardControl, KeepGoing, ShrinkFor, Budget, Replay, Save}
)

// FromEnvironment returns the text of the control's variable. An empty variable counts as unset.
func (c *Control) FromEnvironment() string { return os.Getenv(c.Variable) }

// Values with a special meaning.
const (
	freshSeeds = "fresh"
	autoShard  = "auto"
	// InWorker is the value of Replay in a process that performs a run for the search of another.
	InWorker = "-"
)

// Controls holds the value of each control. A front end passes its defaults to [Resolve].
type Controls struct {
	// Seeds is the range of all shards together. If Endless is set, only its start counts.
	Seeds   Range
	Endless bool
	// Fresh makes Resolve move Seeds by a random distance.
	Fresh bool
	For   time.Duration // 0 for no limit
	Jobs  int
	Shard Shard
	// AutoShard makes Resolve take Shard from the job scheduler, if there is one. It then sets
	// Scheduler to that scheduler's name.
	AutoShard bool
	Scheduler string
	KeepGoing bool
	ShrinkFor time.Duration // 0 to limit the work instead
	Budget    time.Duration
	Replay    string
	Save      string

	sources map[*Control]string
}

// Texts has the unparsed values of controls. An empty text sets nothing.
type Texts map[*Control]string

// Resolve returns the controls of a search. A flag overrides a variable, which overrides a default.
func Resolve(defaults Controls, flags Texts) (*Controls, error) {
	c := &defaults
	c.sources = map[*Control]string{}
	variables := Texts{}
	for _, control := range AllControls {
		variables[control] = control.FromEnvironment()
	}
	if err := c.override(variables, func(control *Control) string { return control.Variable }); err != nil {
		return nil, err
	}
	if err := c.override(flags, func(control *Control) string { return "--" + control.Flag }); err != nil {
		return nil, err
	}
	if err := c.askScheduler(); err != nil {
		return nil, err
	}
	if c.Jobs <= 0 {
		c.Jobs = runtime.GOMAXPROCS(0)
	}
	if c.Fresh {
		c.Seeds = moveToFreshSeeds(c.Seeds, c.Shard)
	}
	return c, nil
}

// override applies all variables, or all flags.
func (c *Controls) override(texts Texts, source func(*Control) string) error {
	// A range and a time both say when to stop, so either one replaces both earlier limits.
	hasRange := texts[Seeds] != "" && texts[Seeds] != freshSeeds
	if hasRange || texts[For] != "" {
		c.Endless, c.For = true, 0
	}
	// Seeds or a time ask for a search, so they replace an earlier replay too.
	if texts[Seeds] != "" || texts[For] != "" {
		c.Replay = ""
	}
	for _, control := range AllControls {
		if texts[control] == "" {
			continue
		}
		c.sources[control] = source(control)
		if err := control.parse(c, texts[control]); err != nil {
			return fmt.Errorf("%s: %w", source(control), err)
		}
	}
	return nil
}

func (c *Controls) askScheduler() (err error) {
	if !c.AutoShard {
		return nil
	}
	c.Shard, c.Scheduler, err = shardFromEnvironment(os.LookupEnv)
	if c.Scheduler == "" && c.IsSet(ShardControl) {
		return fmt.Errorf("%s: no job scheduler has set its variables, so give a shard such as 1/8", c.sources[ShardControl])
	}
	return err
}

// Source returns the flag or variable with which the user has set a control.
func (c *Controls) Source(control *Control) string { return c.sources[control] }

// IsSet reports whether the user has set a control.
func (c *Controls) IsSet(control *Control) bool { return c.sources[control] != "" }

// Refusal returns the line by which a front end tells the user that it cannot obey a control, or ""
// if the control is not set. That is no error, because a variable reaches all tests of a module,
// and may be meant for others.
func (c *Controls) Refusal(control *Control, reason string) string {
	if !c.IsSet(control) {
		return ""
	}
	return fmt.Sprintf("%s has no effect, because %s", c.sources[control], reason)
}

// RefusalOfReplay returns the [Controls.Refusal] of Save during a replay, whose one run must not
// replace the results of a sweep.
func (c *Controls) RefusalOfReplay() string {
	if c.Replay == "" || c.Replay == InWorker {
		return ""
	}
	return c.Refusal(Save, "a replay saves nothing")
}

// ReplayedSeed returns the value of Replay, if that is a seed.
func (c *Controls) ReplayedSeed() (seed uint64, ok bool) {
	seed, err := strconv.ParseUint(c.Replay, 10, 64)
	return seed, err == nil
}

// RunOnly reduces the search to one seed, and keeps that from replacing the results of a sweep.
func (c *Controls) RunOnly(seed uint64) {
	c.Seeds, c.Shard = Range{First: seed, Last: seed}, Shard{}
	c.Endless, c.Fresh, c.For = false, false, 0
	c.Save = ""
}

func (c *Controls) parseSeeds(text string) error {
	c.Fresh = text == freshSeeds
	if c.Fresh {
		return nil
	}
	c.Endless = false
	if err := c.Seeds.UnmarshalText([]byte(text)); err != nil {
		return fmt.Errorf("%w, or %q", err, freshSeeds)
	}
	return nil
}

func (c *Controls) parseShard(text string) error {
	c.AutoShard = text == autoShard
	if c.AutoShard {
		return nil
	}
	return c.Shard.UnmarshalText([]byte(text))
}

func (c *Controls) parseJobs(text string) (err error) {
	if c.Jobs, err = strconv.Atoi(text); err != nil {
		return fmt.Errorf("%q is not a number", text)
	}
	return nil
}

func (c *Controls) parseKeepGoing(text string) error {
	c.KeepGoing = text != "0" && text != "false"
	return nil
}

func parseDuration(into *time.Duration, text string) (err error) {
	if *into, err = time.ParseDuration(text); err != nil || *into <= 0 {
		return fmt.Errorf("%q is not a duration such as 10m", text)
	}
	return nil
}
