package gotest

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ember-cluster/ember/sim/search"
)

// These controls belong to this command alone.
var (
	totalControl = &search.Control{
		Flag: "total", Variable: "SIM_TOTAL", Value: "5m",
		Help: "Share this much real time among all tests, and favour those that show new orders.",
	}
	baselineControl = &search.Control{
		Flag: "baseline", Variable: "SIM_BASELINE", Value: "FILE",
		Help: "Allow the failures that FILE lists.",
	}
	writeBaselineControl = &search.Control{
		Flag: "write-baseline", Variable: "SIM_WRITE_BASELINE", Value: "FILE",
		Help: "Allow all failures of tests, and add them to FILE.",
	}
	plainControl = &search.Control{
		Flag: "plain", Variable: "SIM_PLAIN",
		Help: "A test that cannot be simulated runs on the real machine, unless -plain=false.\n" +
			"        With -plain=all, each whole package runs there first, so that this replaces go test.",
	}

	ownControls = []*search.Control{
		totalControl, baselineControl, writeBaselineControl, plainControl, postgresControl, postgresSetupControl,
	}
	allControls = slices.Concat(search.AllControls, ownControls)
)

// controlRule returns the rule for the flag of a control.
func controlRule(control *search.Control) flagRule {
	return flagRule{isBool: control.Value == "", set: func(o *options, _, value string) error {
		if value == "" {
			return errors.New("want a value")
		}
		o.controlFlags[control] = value
		return nil
	}}
}

// setSeeds takes a bare number as a count of seeds, unlike the variable and the command sweep.
func setSeeds(o *options, name, value string) error {
	if count, err := strconv.ParseUint(value, 10, 64); err == nil {
		if count == 0 {
			return errors.New("want a number of seeds, or a range such as 500..1000")
		}
		value = fmt.Sprint("0..", count-1)
	}
	return controlRule(search.Seeds).set(o, name, value)
}

// controlUsage returns the part of the usage that lists the controls.
func controlUsage() (text string) {
	for _, control := range allControls {
		text += fmt.Sprintf("  -%s, %s\n        %s\n", strings.TrimSpace(control.Flag+" "+control.Value), control.Variable, control.Help)
	}
	return text
}

// resolveControls combines the flags with the variables and the defaults.
func (o *options) resolveControls() (err error) {
	if limit, err := time.ParseDuration(o.controlFlags[search.For]); err == nil && limit == 0 {
		delete(o.controlFlags, search.For)
	}
	if o.failFast {
		o.controlFlags[search.KeepGoing] = "false"
	}
	const defaultBudget = time.Minute
	defaults := search.Controls{
		Seeds: search.Range{First: 1, Last: defaultSeeds - 1}, For: defaultTime, KeepGoing: true, Budget: defaultBudget,
	}
	if o.controls, err = search.Resolve(defaults, o.controlFlags); err != nil {
		return err
	}
	o.budget = o.controls.Budget
	if o.budget != defaultBudget {
		o.repeatFlags = append(o.repeatFlags, "-budget="+o.budget.String())
	}
	if err := o.resolveReplay(); err != nil {
		return fmt.Errorf("%s: %w", o.controls.Source(search.Replay), err)
	}
	// A range would have removed the default time.
	o.isDefault = o.controls.For > 0 && !o.controls.IsSet(search.For)
	return o.resolveOwnControls()
}

func (o *options) resolveOwnControls() (err error) {
	value := func(control *search.Control) string {
		return cmp.Or(o.controlFlags[control], control.FromEnvironment())
	}
	if o.total, err = time.ParseDuration(cmp.Or(value(totalControl), "0")); err != nil || o.total < 0 {
		return fmt.Errorf("-total: %q is not a duration such as 5m", value(totalControl))
	}
	if o.total > 0 && o.isDefault {
		o.controls.Endless, o.controls.For = true, 0
	}
	o.asksForPlain = value(plainControl) != ""
	if err := o.resolvePlain(cmp.Or(value(plainControl), "true")); err != nil {
		return err
	}
	read, written := value(baselineControl), value(writeBaselineControl)
	if read != "" && written != "" && read != written {
		return errors.New("-baseline and -write-baseline name different files")
	}
	o.baseline = baseline{path: cmp.Or(written, read), grows: written != ""}
	return o.resolvePostgres(cmp.Or(value(postgresControl), "false"), value(postgresSetupControl))
}

func (o *options) resolvePlain(value string) (err error) {
	if value == "all" {
		o.plain, o.plainAll = true, true
	} else if o.plain, err = strconv.ParseBool(value); err != nil {
		return fmt.Errorf("-plain: want all, true or false, not %q", value)
	}
	if o.replay != nil || o.list != nil { // neither tests a package
		o.plainAll = false
	}
	return nil
}

func (o *options) resolveReplay() (err error) {
	if o.controls.Replay == "" {
		return nil
	}
	o.controls.Save = "" // one run must not replace the results of a search
	if seed, ok := o.controls.ReplayedSeed(); ok {
		o.controls.RunOnly(seed)
		return nil
	}
	if o.leaks == leaksAuto { // one run cannot tell whether every seed has a leak
		o.leaks = leaksStuck
	}
	o.replay, err = parseReplay(o.controls.Replay)
	return err
}
