package gotest

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/search"
)

// A testPackage is a package that the command line names.
type testPackage struct {
	// These fields are those of go list.
	ImportPath, Dir           string
	TestGoFiles, XTestGoFiles []string
	Error                     *struct{ Err string }

	binary   string
	counters string // the directory of its coverage counters
	// prepared is closed when the following fields are set.
	prepared chan struct{}
	// buildError is what the go command has printed if the tests cannot be built.
	buildError string
	// listing is the run that has listed the tests. It may have failed in an initializer or
	// TestMain.
	listing *result
	tests   []*test
	// together runs the parallel tests together. It is nil if there are fewer than two tests.
	together *test
	// plainRuns performs the runs of the whole package on the real machine, each when it is first needed.
	plainRuns [plainAttempts]func() *plainRun
	// plainTurn makes plain runs take turns, because they may share a database.
	plainTurn sync.Mutex
	// buildName names the code of the tests in saved results.
	buildName func() string

	// isBroken is set once the command has printed that the package fails before its tests.
	isBroken bool
}

func (p *testPackage) hasTests() bool { return len(p.TestGoFiles)+len(p.XTestGoFiles) > 0 }

func (c *command) listPackages() (packages []*testPackage, err error) {
	fields := "-json=ImportPath,Dir,TestGoFiles,XTestGoFiles,Error"
	list := exec.Command("go", slices.Concat([]string{"list", "-e", "-find", fields}, c.buildFlags, c.patterns)...)
	list.Stderr = c.stderr
	output, err := list.Output()
	if err != nil {
		return nil, fmt.Errorf("go list: %w", err)
	}
	for decoder := json.NewDecoder(bytes.NewReader(output)); decoder.More(); {
		p := &testPackage{prepared: make(chan struct{})}
		if err := decoder.Decode(p); err != nil {
			return nil, fmt.Errorf("go list: %w", err)
		}
		packages = append(packages, p)
	}
	if len(packages) == 0 {
		return nil, fmt.Errorf("no package matches %s", strings.Join(c.patterns, " "))
	}
	return packages, nil
}

// prepare builds a package's tests, and lists those that the flags select.
func (c *command) prepare(ctx context.Context, p *testPackage) {
	if p.Error != nil {
		p.buildError = p.Error.Err + "\n"
		return
	}
	if ctx.Err() != nil || !p.hasTests() {
		return
	}
	unbuilt := c.build(p)
	if unbuilt != nil && !c.runsPlain() {
		p.buildError = unbuilt.Error()
		return
	}
	if c.plainAll || unbuilt != nil {
		if _, err := c.buildPlain(p); err != nil {
			p.buildError = err.Error()
			return
		}
	}
	p.buildName = sync.OnceValue(func() string { return search.SourceBuild(p.Dir, p.binary) })
	for i := range p.plainRuns {
		p.plainRuns[i] = sync.OnceValue(func() *plainRun { return c.performPlain(ctx, p, c.timeout) })
	}
	if c.plainAll { // before the seeds, because they would see the files that it changes
		p.plainRuns[0]()
	}
	if unbuilt != nil {
		p.listing = &result{verdict: sim.Crashed, check: checkSetup, detail: unbuilt.Error()}
		return
	}
	p.listing = c.perform(p, attempt{covers: c.cover}) // go test reports coverage even if it selects no test
	if p.listing.verdict != sim.OK || c.list != nil {
		return
	}
	if c.replay != nil {
		if slices.Contains(p.listing.listed, topLevel(c.replay.scope.names[0])) {
			p.tests = []*test{c.newTest(p, c.replay.scope)}
		}
		return
	}
	for i, name := range p.listing.listed {
		if !slices.Contains(p.listing.listed[:i], name) { // TestMain may run them twice
			p.tests = append(p.tests, c.newTest(p, alone(name)))
		}
	}
	if len(p.tests) > 1 {
		p.together = c.newTest(p, scope{mode: modeParallel})
	}
}

// allTests returns the tests in the order of the output.
func (p *testPackage) allTests() []*test {
	if p.together == nil {
		return p.tests
	}
	return append(slices.Clone(p.tests), p.together)
}

// slowBuild is how long a build may take before the user is told why.
const slowBuild = 10 * time.Second

func (c *command) build(p *testPackage) (err error) {
	if p.counters, err = os.MkdirTemp(c.scratch, ""); err != nil {
		return err
	}
	if c.toolchainErr != nil {
		return c.toolchainErr
	}
	var flags []string
	if !c.debug && !strings.Contains(c.goFlags, "-ldflags") { // the linker is much faster without debug information
		flags = append(flags, "-ldflags=-w")
	}
	buildFlags := c.buildFlags
	// The compiler is faster without debug information too. Package goroutines uses the same flag,
	// so both share the patched library.
	if !c.debug && !strings.Contains(c.goFlags, "-gcflags") {
		buildFlags = slices.Concat([]string{"-gcflags=all=-dwarf=false"}, buildFlags)
	}
	targets := []string{p.ImportPath}
	if p.ImportPath == "command-line-arguments" { // the patterns are files
		targets = c.patterns
	}
	args := slices.Concat(flags, buildFlags, targets)
	p.binary, err = c.binaries.get(append([]string{"simulated", p.Dir}, args...), func(path string) error {
		c.progress.setBuilding(p.ImportPath)
		defer c.progress.setBuilding("")
		return c.toolchain.FirstAlone(buildFlags, c.note, func() error {
			notice := time.AfterFunc(slowBuild, c.progress.explainBuild)
			defer notice.Stop()
			output, err := c.toolchain.Command("test", append([]string{"-c", "-vet=off", "-o", path}, args...)...).CombinedOutput()
			if err != nil {
				return buildError(output, err)
			}
			return nil
		})
	})
	return err
}

// buildError returns what a go command that has failed has printed.
func buildError(output []byte, err error) error {
	return errors.New(cmp.Or(string(output), err.Error()+"\n"))
}

// hostName is that of the simulated machine, and of the test binary on it.
func (p *testPackage) hostName() string {
	name := path.Base(p.ImportPath) + ".test"
	if (sim.Fault{Kind: sim.FaultKill, Hosts: []string{name}}).Check() != nil {
		return "package.test"
	}
	return name
}

// argument names the package on a command line.
func (c *command) argument(p *testPackage) []string {
	if p.ImportPath == "command-line-arguments" {
		return c.patterns
	}
	here, _ := os.Getwd() // then there is no relative path
	relative, err := filepath.Rel(here, p.Dir)
	switch {
	case err != nil || !filepath.IsLocal(relative) || p.Error != nil:
		return []string{p.ImportPath}
	case relative == ".":
		return []string{"."}
	}
	return []string{"./" + relative}
}
