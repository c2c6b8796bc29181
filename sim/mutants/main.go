package main

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/alecthomas/kong"

	"github.com/ember-cluster/ember/sim/search"
)

// cli is the command line.
type cli struct {
	Program string `help:"Main package of the simulator, relative to the module's root." default:"./cmd/embersim" placeholder:"PACKAGE"`
	Bugs    string `help:"Directory of bug files (default: Ember's bugs)." type:"existingdir" placeholder:"DIR"`

	Only   []string      `help:"Plant only these bugs, by name or by a pattern with *." placeholder:"NAME"`
	Shard  search.Shard  `help:"Plant only the i-th of every n bugs, such as 3/10." placeholder:"I/N"`
	Seeds  search.Range  `help:"Seeds to try, such as 1..100." default:"1..100" placeholder:"A..B"`
	Limit  time.Duration `help:"Limit on the CPU time of the runs for each bug, such as 1m (0: no limit)." default:"0"`
	Jobs   int           `help:"Number of bugs to try in parallel (0: one per core)." default:"0"`
	Shrink bool          `help:"Shrink the run that caught each bug."`
	Keep   string        `help:"Save the shrunk runs in this directory." type:"existingdir" placeholder:"DIR"`
	JSON   bool          `help:"Print one JSON object per bug instead of a table." name:"json"`
	Build  bool          `help:"Only check that the bugs compile."`
	Saved  bool          `help:"Only check that each saved run fails with the bug that it names. May be combined with --build."`
	Emit   string        `help:"Only build a simulator as this file, with one bug or with those of --saved." placeholder:"FILE"`
	List   bool          `help:"List the bugs and exit."`
}

func main() {
	var c cli
	kong.Parse(&c, kong.Name("mutants"), kong.Description("Plant bugs in a protocol (Ember by default) and measure how quickly its simulator catches them."))
	survivors, err := c.run(os.Stdout)
	if err != nil {
		fmt.Fprintf(os.Stderr, "mutants: %v\n", err)
		os.Exit(1)
	}
	if survivors > 0 {
		os.Exit(2)
	}
}

// run tries the chosen bugs, prints a result for each, and returns how many survived.
func (c *cli) run(out io.Writer) (survivors int, err error) {
	all, err := c.load()
	if err != nil {
		return 0, err
	}
	bugs, err := c.choose(all)
	if err != nil {
		return 0, err
	}
	if c.List {
		for _, b := range bugs {
			fmt.Fprintf(out, "%-28s %s\n", b.name, b.description)
		}
		return 0, nil
	}
	scratch, err := os.MkdirTemp("", "mutants")
	if err != nil {
		return 0, err
	}
	defer os.RemoveAll(scratch)
	root, err := moduleRoot()
	if err != nil {
		return 0, err
	}
	for _, list := range [][]bug{all, bugs} {
		if err := findSavedRuns(list, filepath.Join(root, savedRuns)); err != nil {
			return 0, err
		}
	}
	r := runner{
		root: root, main: c.Program, scratch: scratch, jobs: c.Jobs, limit: c.Limit,
		baselines: &baselines{outcomes: map[baselineKey]outcome{}},
		shrinks:   c.Shrink || c.Keep != "", keep: c.Keep, largeTests: c.Bugs == "",
	}
	if r.jobs <= 0 {
		r.jobs = runtime.GOMAXPROCS(0)
	}
	switch {
	case c.Emit != "" && c.Saved:
		return 0, r.emitShared(withSavedRuns(bugs), c.Emit)
	case c.Emit != "":
		return 0, r.emit(bugs, c.Emit)
	case c.Saved:
		return 0, c.checkSaved(r, bugs, out)
	case c.Build:
		return 0, r.compileAll(bugs)
	case c.Bugs != "":
		// A bug that was not chosen may no longer apply.
		return c.hunt(r, bugs, bugs, out)
	}
	// With all of Ember's bugs in it, the shared binary is in the build cache for any later choice.
	return c.hunt(r, bugs, all, out)
}

// checkSaved replays the saved runs that name one of the bugs.
func (c *cli) checkSaved(r runner, bugs []bug, out io.Writer) error {
	var err error
	if c.Build {
		err = r.compileAll(bugs)
	} else {
		err = r.build(withSavedRuns(bugs))
	}
	if err != nil {
		return err
	}
	return r.replaySaved(bugs, out)
}

// load returns all bugs.
func (c *cli) load() ([]bug, error) {
	if c.Bugs != "" {
		return loadBugs(os.DirFS(c.Bugs))
	}
	source, err := fs.Sub(bugFiles, "bugs")
	if err != nil {
		return nil, err
	}
	return loadBugs(source)
}

// choose returns the bugs that the command line selects.
func (c *cli) choose(all []bug) ([]bug, error) {
	if len(c.Only) == 0 {
		return inShard(all, c.Shard), nil
	}
	bugs, err := named(all, c.Only)
	return inShard(bugs, c.Shard), err
}

// inShard returns every n-th bug, beginning with the i-th, for the shard i/n.
func inShard(bugs []bug, shard search.Shard) []bug {
	if shard.Count == 0 {
		return bugs
	}
	var chosen []bug
	for i := shard.Index - 1; i < uint64(len(bugs)); i += shard.Count {
		chosen = append(chosen, bugs[i])
	}
	return chosen
}

// named returns the bugs with the given names, which may be patterns such as "redirect-*".
func named(bugs []bug, names []string) ([]bug, error) {
	var chosen []bug
	for _, name := range names {
		before := len(chosen)
		for _, b := range bugs {
			if matches, _ := filepath.Match(name, b.name); matches || b.name == name {
				chosen = append(chosen, b)
			}
		}
		if len(chosen) == before {
			return nil, fmt.Errorf("unknown bug %q; see --list", name)
		}
	}
	return chosen, nil
}

// hunt tries the bugs in parallel and prints each result as soon as it is known. It builds the shared
// binary from the planted bugs, which include them.
func (c *cli) hunt(r runner, bugs, planted []bug, out io.Writer) (survivors int, err error) {
	if slices.ContainsFunc(bugs, func(b bug) bool { return b.test == "" }) {
		if err := r.build(planted); err != nil {
			return 0, err
		}
	}
	var mutex sync.Mutex
	p := printer{out: out, json: c.JSON, shrinks: r.shrinks}
	r.inParallel(bugs, func(b *bug) {
		f, failed := r.hunt(b, c.Seeds)
		mutex.Lock()
		defer mutex.Unlock()
		err = errors.Join(err, failed)
		if f != nil {
			p.print(f)
		}
	})
	p.finish()
	return p.survived, err
}
