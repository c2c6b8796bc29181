package gotest

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/ember-cluster/ember/internal/search"
	"github.com/ember-cluster/ember/sim/sweep"
)

// controlRule returns the rule for the flag of a control, which package search parses.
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

// controlUsage returns the part of the usage that all front ends share.
func controlUsage() (text string) {
	for _, control := range search.AllControls {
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
		Seeds: sweep.Range{First: 1, Last: defaultSeeds - 1}, For: defaultTime, KeepGoing: true, Budget: defaultBudget,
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
	o.replay, err = parseReplay(o.controls.Replay)
	return err
}
