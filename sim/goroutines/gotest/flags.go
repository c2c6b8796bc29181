package gotest

import (
	"errors"
	"flag"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ember-cluster/ember/sim/search"
)

var usage = `Usage: embersim test [flags] [packages] [-args test flags]

Runs each Go test with many seeds on virtual time. A seed decides the order of the
goroutines, and a failure repeats exactly. The module needs no change.

` + controlUsage() + `
Here -seeds also takes a count, -for counts CPU time, -p is -jobs, and the default
budget is 1m. Seed 0 always runs first. By default a test gets 1000 seeds, or as many
as take two seconds of CPU time, or 50 if it has no goroutines or timers. A subtest
with goroutines or timers gets seeds of its own.

  -delay DURATION
        The most by which the goroutines of a run are late, in all (default 10ms).
        With 0, only their order varies. Tests that -run selects are also tried
        with -delay=1s and -count=2. A failure that needs those is a note.
  -leaks auto|stuck|all|none
        Which goroutines fail a test that leaves them behind: those that nothing
        can ever wake (stuck), all as with goleak, or none. The default, auto, is stuck,
        but only notes those that every seed leaves in a receive, a select or a Wait.
  -timeout DURATION
        The virtual time after which a test counts as hung (default 10m).
  -now TIME
        The date, or the time as in RFC 3339, at which each run begins (default
        2026-12-16T10:34:56Z).
  -debug
        With -replay, build without optimizations and stop in Delve.

These work as in go test:

  -run -skip -short -v -json -list -count -failfast -parallel -cpu -shuffle -fullpath
  -cover -covermode -coverpkg -coverprofile
  -C -race -tags -gcflags -ldflags -mod -modfile -trimpath -buildvcs

Other flags, and all after -args, go to the test binary.
`

// defaultNow is fixed, so that a seed gives the same run on every day. It is no round date, because
// tests use those for what must not happen now.
var defaultNow = time.Date(2026, time.December, 16, 10, 34, 56, 0, time.UTC)

const defaultDelay = 10 * time.Millisecond

// The values of -leaks.
const leaksAuto, leaksStuck, leaksAll, leaksNone = "auto", "stuck", "all", "none"

type options struct {
	patterns  []string
	directory string
	given     map[string]bool // the names of the flags

	controlFlags search.Texts
	controls     *search.Controls
	// isDefault is set unless the user has given a range or a time.
	isDefault bool
	total     time.Duration
	baseline  baseline
	// plain is set unless -plain is false, and asksForPlain if that flag or its variable is given.
	plain, plainAll bool
	asksForPlain    bool
	vet             string // the value of -vet, which only -plain=all uses

	now     time.Time
	delay   time.Duration
	leaks   string
	timeout time.Duration
	budget  time.Duration
	replay  *replay
	debug   bool

	verbose, json, failFast bool
	list                    *regexp.Regexp
	cover                   bool
	coverProfile            string

	buildFlags, testFlags []string
	// repeatFlags has those that the command which repeats a run needs too, and binaryArgs is what
	// follows -args.
	repeatFlags, binaryArgs []string

	postgres      bool
	postgresSetup string // a file of SQL, or ""
}

// A flagRule says what a flag does.
type flagRule struct {
	isBool bool
	// repeats is set if the flag can change a run.
	repeats bool
	set     func(o *options, name, value string) error
}

func forBuild(o *options, name, value string) error {
	o.buildFlags = append(o.buildFlags, "-"+name+"="+value)
	return nil
}

func forTest(o *options, name, value string) error {
	o.testFlags = append(o.testFlags, "-test."+name+"="+value)
	return nil
}

func forCoverage(o *options, name, value string) error {
	o.cover = true
	return forBuild(o, name, value)
}

func boolean(field func(*options) *bool) func(*options, string, string) error {
	return func(o *options, _, value string) (err error) {
		*field(o), err = strconv.ParseBool(value)
		return err
	}
}

func duration(field func(*options) *time.Duration) func(*options, string, string) error {
	return func(o *options, _, value string) error {
		d, err := time.ParseDuration(value)
		if err != nil || d < 0 {
			return errors.New("want a duration such as 10s")
		}
		*field(o) = d
		return nil
	}
}

func text(field func(*options) *string) func(*options, string, string) error {
	return func(o *options, _, value string) error {
		*field(o) = value
		return nil
	}
}

func refuse(reason string) flagRule {
	return flagRule{isBool: true, set: func(*options, string, string) error { return errors.New(reason) }}
}

var flagRules = func() map[string]flagRule {
	rules := map[string]flagRule{
		"delay":   {set: duration(func(o *options) *time.Duration { return &o.delay })},
		"timeout": {repeats: true, set: duration(func(o *options) *time.Duration { return &o.timeout })},
		"leaks":   {repeats: true, set: text(func(o *options) *string { return &o.leaks })},
		"now":     {repeats: true, set: setNow},
		"debug":   {isBool: true, set: boolean(func(o *options) *bool { return &o.debug })},
		"list": {set: func(o *options, _, value string) (err error) {
			o.list, err = regexp.Compile(value)
			return err
		}},
		"C":            {repeats: true, set: text(func(o *options) *string { return &o.directory })},
		"v":            {isBool: true, set: boolean(func(o *options) *bool { return &o.verbose })},
		"json":         {isBool: true, set: boolean(func(o *options) *bool { return &o.json })},
		"failfast":     {isBool: true, set: boolean(func(o *options) *bool { return &o.failFast })},
		"cover":        {isBool: true, set: boolean(func(o *options) *bool { return &o.cover })},
		"coverprofile": {set: text(func(o *options) *string { return &o.coverProfile })},
		"covermode":    {set: forCoverage},
		"coverpkg":     {set: forCoverage},
		"vet":          {set: text(func(o *options) *string { return &o.vet })},
		"overlay":      refuse("pass it in GOFLAGS, with an absolute path"),
	}
	for _, control := range allControls {
		rules[control.Flag] = controlRule(control)
	}
	rules["p"] = controlRule(search.Jobs)
	rules["seeds"] = flagRule{set: setSeeds}
	for name := range strings.FieldsSeq("race trimpath buildvcs modcacherw") {
		rules[name] = flagRule{isBool: true, repeats: true, set: forBuild}
	}
	for name := range strings.FieldsSeq("tags gcflags ldflags mod modfile pgo") {
		rules[name] = flagRule{repeats: true, set: forBuild}
	}
	for name := range strings.FieldsSeq("short fullpath") {
		rules[name] = flagRule{isBool: true, repeats: true, set: forTest}
	}
	for name := range strings.FieldsSeq("run skip count parallel cpu shuffle") {
		rules[name] = flagRule{repeats: true, set: forTest}
	}
	for name := range strings.FieldsSeq("bench benchtime benchmem fuzz fuzztime cpuprofile memprofile blockprofile mutexprofile trace") {
		rules[name] = refuse("benchmarks, fuzzing and profiles need the real machine, so use go test")
	}
	for name := range strings.FieldsSeq("c o exec msan asan a n x work toolexec asmflags outputdir artifacts") {
		rules[name] = refuse("it is not supported")
	}
	return rules
}()

func setNow(o *options, _, value string) (err error) {
	if o.now, err = time.Parse(time.RFC3339, value); err != nil {
		o.now, err = time.Parse(time.DateOnly, value)
	}
	if err != nil || o.now.Year() < 1971 || o.now.Year() > 2150 {
		return errors.New("want a date such as 2027-03-01, or a time such as 2027-03-01T23:59:59Z, from 1971 to 2150")
	}
	return nil
}

// testFlagsOf returns the flags in GOFLAGS that go test applies when it runs a test binary. The go
// command applies the others to the build.
func testFlagsOf(goFlags string) []string {
	names := strings.Fields(`run skip short v json count failfast parallel cpu shuffle fullpath timeout
		cover covermode coverpkg coverprofile`)
	return slices.DeleteFunc(strings.Fields(goFlags), func(word string) bool {
		name, _, _ := strings.Cut(strings.TrimLeft(word, "-"), "=")
		return !strings.HasPrefix(word, "-") || !slices.Contains(names, name)
	})
}

// parseFlags accepts flags before and after the packages, as go test does. It passes unknown flags
// to the test binary.
func parseFlags(args []string) (*options, error) {
	o := &options{
		now: defaultNow, delay: defaultDelay, leaks: leaksAuto,
		timeout: 10 * time.Minute, controlFlags: search.Texts{}, given: map[string]bool{},
	}
	// After a flag of the test binary, a word may be its value, and so names no package.
	afterUnknown := false
	for len(args) > 0 {
		word := args[0]
		args = args[1:]
		name, value, hasValue := strings.Cut(strings.TrimPrefix(strings.TrimLeft(word, "-"), "test."), "=")
		rule, known := flagRules[name]
		switch isFlag := strings.HasPrefix(word, "-"); {
		case !isFlag && !afterUnknown:
			o.patterns = append(o.patterns, word)
			continue
		case isFlag && (name == "h" || name == "help"):
			return nil, flag.ErrHelp
		case isFlag && (name == "args" || word == "--"):
			o.binaryArgs, args = append(o.binaryArgs, args...), nil
			continue
		case !isFlag || !known:
			o.binaryArgs, afterUnknown = append(o.binaryArgs, word), isFlag && !hasValue
			continue
		case !hasValue && rule.isBool:
			value = "true"
		case !hasValue && len(args) == 0:
			return nil, fmt.Errorf("-%s needs a value", name)
		case !hasValue:
			value, args = args[0], args[1:]
		}
		afterUnknown = false
		if err := o.set(name, value, rule); err != nil {
			return nil, fmt.Errorf("-%s: %w", name, err)
		}
	}
	return o, o.complete()
}

func (o *options) set(name, value string, rule flagRule) error {
	o.given[name] = true
	// The run names its test, so a pattern matters only if it selects subtests.
	selectsTests := (name == "run" || name == "skip") && !strings.Contains(value, "/")
	switch {
	case !rule.repeats || selectsTests:
	case rule.isBool && value == "true":
		o.repeatFlags = append(o.repeatFlags, "-"+name)
	default:
		o.repeatFlags = append(o.repeatFlags, "-"+name+"="+value)
	}
	return rule.set(o, name, value)
}

// complete checks the flags together, and applies the defaults that depend on others.
func (o *options) complete() error {
	if err := o.resolveControls(); err != nil {
		return err
	}
	switch {
	case !slices.Contains([]string{leaksAuto, leaksStuck, leaksAll, leaksNone}, o.leaks):
		return fmt.Errorf("-leaks: want %s, %s, %s or %s", leaksAuto, leaksStuck, leaksAll, leaksNone)
	case o.debug && o.replay == nil:
		return errors.New("-debug needs -replay, with the run that a failure has printed")
	case o.delay > time.Hour:
		return errors.New("-delay: want at most 1h")
	case slices.Contains(o.testFlags, "-test.count=0"):
		return errors.New("-count: want at least 1")
	}
	if o.timeout == 0 { // as in go test
		o.timeout = 100 * 365 * 24 * time.Hour
	}
	if o.cover = o.cover || o.coverProfile != ""; o.cover {
		o.buildFlags = append(o.buildFlags, "-cover")
	}
	if o.debug {
		o.buildFlags = append(o.buildFlags, "-gcflags=all=-N -l")
	}
	if o.failFast {
		o.testFlags = append(o.testFlags, "-test.failfast")
	}
	switch o.verbose = o.verbose || o.json; {
	case o.json:
		o.testFlags = append(o.testFlags, "-test.v=test2json")
	case o.verbose:
		o.testFlags = append(o.testFlags, "-test.v")
	}
	if o.verbose { // a test can ask for it
		o.repeatFlags = append(o.repeatFlags, "-v")
	}
	return nil
}
