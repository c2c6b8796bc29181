package gotest

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ember-cluster/ember/internal/textfile"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines/internal/schedule"
	"github.com/ember-cluster/ember/sim/search"
)

// A replay is one run of a test, whose switches are all listed. Its text is SCOPE:SEED:SWITCHES.
type replay struct {
	scope    scope
	seed     uint64
	schedule schedule.Schedule
}

func (r *replay) attempt() attempt {
	return attempt{scope: r.scope, seed: r.seed, schedule: r.schedule}
}

// word returns the value of -replay. That is the path of a file if the text is long.
func (r *replay) word() string {
	const longest = 300
	text := strings.TrimSuffix(fmt.Sprintf("%s:%d:%s", r.scope, r.seed, schedule.FormatSwitches(r.schedule.Switches)), ":")
	cache, err := os.UserCacheDir()
	if len(text) <= longest || err != nil {
		return text
	}
	path := filepath.Join(cache, "ember-goroutines", fmt.Sprintf("run-%.6x", sha256.Sum256([]byte(text))))
	if os.WriteFile(path, []byte(text), 0o644) != nil {
		return text
	}
	return path
}

// scriptProgram is the program that the command's saved runs name.
const scriptProgram = "embersim-test"

// script returns the run in the form that can be shrunk and saved.
func (r *replay) script() sim.Script {
	script := sim.Script{Program: scriptProgram, Version: "1", Scenario: r.scope.String(), Seed: r.seed}
	r.schedule.Write(&script)
	return script
}

// readReplay reads a file that -save has written.
func readReplay(path string) (*replay, error) {
	script, err := search.ReadScript(path)
	if err != nil {
		return nil, err
	}
	if script.Program != scriptProgram {
		return nil, fmt.Errorf("%s is a run of %q, not of embersim test", path, script.Program)
	}
	return replayOf(&script)
}

func replayOf(script *sim.Script) (*replay, error) {
	s, err := parseScope(script.Scenario)
	if err != nil {
		return nil, err
	}
	order, err := schedule.Of(script)
	return &replay{scope: s, seed: script.Seed, schedule: order}, err
}

func parseReplay(word string) (*replay, error) {
	if strings.HasSuffix(word, ".sim") {
		return readReplay(word)
	}
	if _, err := os.Stat(word); strings.Contains(word, "/") && (err == nil || !strings.Contains(word, ":")) {
		text, err := textfile.ReadFile(word)
		if err != nil {
			return nil, err
		}
		word = strings.TrimSpace(string(text))
	}
	r := &replay{}
	name, rest, _ := strings.Cut(word, ":")
	seed, switches, _ := strings.Cut(rest, ":")
	var err error
	if r.seed, err = strconv.ParseUint(seed, 10, 64); err != nil || name == "" {
		return nil, errors.New("want what a failure has printed, such as TestName:7:3fa9c2d1e4=yield")
	}
	if r.scope, err = parseScope(name); err != nil {
		return nil, err
	}
	r.schedule.Switches, err = schedule.ParseSwitches(switches)
	return r, err
}

func (o *options) selectsSubtests() bool {
	return slices.ContainsFunc(o.repeatFlags, func(flag string) bool { return strings.HasPrefix(flag, "-run=") })
}

// commandLine returns the command that runs only the part's test, with some flags of its own.
func (p *part) commandLine(own ...string) string {
	c := p.command
	if !strings.HasPrefix(own[0], "-replay") && !c.selectsSubtests() {
		own = append(own, "-run=^"+strings.Join(p.test.whole.scope.names, "$|^")+"$")
	}
	return c.commandLineFor(p.test.pkg, own...)
}

// commandLineFor returns the command that runs a package, with some flags of its own.
func (c *command) commandLineFor(p *testPackage, own ...string) string {
	words := slices.Concat([]string{"embersim", "test"}, c.repeatFlags, own, c.argument(p))
	if c.binaryArgs != nil {
		words = slices.Concat(words, []string{"-args"}, c.binaryArgs)
	}
	return search.CommandLine(words...)
}

// attachDebugger returns when a debugger has attached to a test binary that has not run yet.
func (c *command) attachDebugger(id int) {
	c.progress.close()
	signal.Ignore(os.Interrupt) // it is meant for the debugger
	delve := exec.Command("dlv", "attach", strconv.Itoa(id))
	delve.Stdin, delve.Stdout, delve.Stderr = os.Stdin, c.stdout, c.stderr
	ended := make(chan struct{})
	if err := delve.Start(); err != nil {
		signal.Reset(os.Interrupt)
		fmt.Fprintf(c.stderr, "embersim test: cannot start Delve (%v). Waiting for a debugger to attach to process %d.\n", err, id)
	} else {
		fmt.Fprintln(c.stderr, "embersim test: the test has not begun. Set breakpoints, and continue.")
		c.debugger.Go(func() {
			_ = delve.Wait() // it has printed its errors
			close(ended)
		})
	}
	for !isTraced(id) {
		select {
		case <-ended:
			return
		case <-time.After(20 * time.Millisecond):
		}
	}
}

// isTraced reports whether a debugger controls all threads of a process, or the process has ended.
func isTraced(id int) bool {
	paths, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/status", id)) // the pattern is valid
	return !slices.ContainsFunc(paths, func(path string) bool {
		status, _ := os.ReadFile(path) // the thread may have ended
		return strings.Contains(string(status), "\nTracerPid:\t0\n") && !strings.Contains(string(status), "\nState:\tZ")
	})
}
