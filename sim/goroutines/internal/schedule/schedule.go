// Package schedule decides in which order the goroutines of a run take turns, and keeps that in its
// settings.
//
// By default a goroutine runs until it blocks, and then the one that has been runnable longest
// takes over. A switch is a departure from that order: a goroutine yields, is held until no other
// can run, or is delayed while virtual time passes. The run of a seed has chances, by which the
// patched runtime draws switches from the first instruction on:
//
//	set schedule program=250000 wake=500000 hold=500000
//
// When the run fails, the list of the switches that it has drawn replaces the chances. That gives
// the same run, and shrinking can then remove the switches one by one:
//
//	set switches 3fa9c2d1e4=yield 07b1d2a9c3=1.5ms
//
// A run with both makes the listed switches, and draws more.
package schedule

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines/internal/emberabi"
)

// The names of the settings in a saved run.
const chancesSetting, switchesSetting = "schedule", "switches"

// A Schedule is the part of a run that orders goroutines. The zero value is the default order.
type Schedule struct {
	Chances emberabi.Chances
	// DelayBudget, if not 0, limits the sum of the delays that a process draws.
	DelayBudget time.Duration
	Switches    []emberabi.Switch
}

// Delay returns the sum of the delays among the switches.
func (s *Schedule) Delay() (sum time.Duration) {
	for _, one := range s.Switches {
		sum += time.Duration(one.Delay)
	}
	return sum
}

// chanceField is a value of the setting that has the chances.
type chanceField struct {
	key  string
	at   *uint64
	most uint64
}

func (s *Schedule) chanceFields(budget *uint64) []chanceField {
	const certain, hour, mostDoublings = random.Million, uint64(time.Hour), 40
	c := &s.Chances
	return []chanceField{
		{"program", &c.Program, certain}, {"library", &c.Library, certain}, {"wake", &c.Wake, certain}, {"hold", &c.Hold, certain},
		{"collect", &c.Collect, certain}, {"program-delay", &c.ProgramDelay, certain}, {"wake-delay", &c.WakeDelay, certain},
		{"shortest-delay-ns", &c.ShortestDelay, hour}, {"doublings", &c.Doublings, mostDoublings}, {"delay-budget-ns", budget, 24 * hour},
		{"yield-places", &c.YieldPlaces, certain}, {"delay-places", &c.DelayPlaces, certain},
	}
}

// IsSetting reports whether a setting belongs to a schedule.
func IsSetting(setting sim.Setting) bool {
	return setting.Name == chancesSetting || setting.Name == switchesSetting
}

// Write replaces the schedule of a run.
func (s *Schedule) Write(script *sim.Script) {
	chances, switches := sim.Setting{Name: chancesSetting}, sim.Setting{Name: switchesSetting}
	for _, field := range s.chanceFields(new(uint64(s.DelayBudget))) {
		if *field.at != 0 {
			chances.Values = append(chances.Values, sim.Value{Key: field.key, Text: strconv.FormatUint(*field.at, 10)})
		}
	}
	for _, one := range s.Switches {
		switches.Values = append(switches.Values, formatSwitch(one))
	}
	script.Settings = slices.DeleteFunc(slices.Clone(script.Settings), IsSetting)
	for _, setting := range []sim.Setting{chances, switches} {
		if setting.Values != nil {
			script.Settings = append(script.Settings, setting)
		}
	}
}

// Of returns the schedule of a run.
func Of(script *sim.Script) (s Schedule, err error) {
	for _, setting := range script.Settings {
		switch setting.Name {
		case chancesSetting:
			err = s.parseChances(setting.Values)
		case switchesSetting:
			s.Switches, err = parseSwitches(setting.Values)
		}
		if err != nil {
			return s, fmt.Errorf("the saved run's %s: %w", setting.Name, err)
		}
	}
	return s, nil
}

func (s *Schedule) parseChances(values []sim.Value) error {
	var budget uint64
	fields := s.chanceFields(&budget)
	for _, value := range values {
		i := slices.IndexFunc(fields, func(field chanceField) bool { return field.key == value.Key })
		if i < 0 {
			return fmt.Errorf("unknown key %q", value.Key)
		}
		number, err := strconv.ParseUint(value.Text, 10, 64)
		if err != nil || number > fields[i].most {
			return fmt.Errorf("%s=%s is not a number up to %d", value.Key, value.Text, fields[i].most)
		}
		*fields[i].at = number
	}
	s.DelayBudget = time.Duration(budget)
	if c := &s.Chances; c.ProgramDelay+c.WakeDelay > 0 && (c.ShortestDelay == 0 || c.Doublings == 0) {
		return errors.New("a chance of a delay needs shortest-delay-ns and doublings")
	}
	return nil
}

// FormatSwitches returns a list as one word: the values of its setting, separated by commas.
func FormatSwitches(list []emberabi.Switch) string {
	words := make([]string, len(list))
	for i, one := range list {
		value := formatSwitch(one)
		// A command line should need no character outside ASCII.
		words[i] = value.Key + "=" + strings.Replace(value.Text, "µs", "us", 1)
	}
	return strings.Join(words, ",")
}

// ParseSwitches parses the result of [FormatSwitches].
func ParseSwitches(text string) ([]emberabi.Switch, error) {
	var values []sim.Value
	for word := range strings.FieldsFuncSeq(text, func(r rune) bool { return r == ',' }) {
		key, text, _ := strings.Cut(word, "=")
		values = append(values, sim.Value{Key: key, Text: text})
	}
	return parseSwitches(values)
}

// kindNames has the kinds of switch other than a delay, whose text is its duration.
var kindNames = []string{emberabi.Yield: "yield", emberabi.Hold: "hold", emberabi.Collect: "collect"}

// removed is the text of a switch that shrinking has removed. An edit must not change the positions
// of the others.
const removed = "none"

func formatSwitch(s emberabi.Switch) sim.Value {
	value := sim.Value{Key: fmt.Sprintf("%0*x", emberabi.NameBits/4, s.Name), Text: kindNames[s.Kind]}
	if s.Kind == emberabi.Delay {
		value.Text = time.Duration(s.Delay).String()
	}
	return value
}

func parseSwitch(value sim.Value) (s emberabi.Switch, err error) {
	if s.Name, err = strconv.ParseUint(value.Key, 16, emberabi.NameBits); err != nil {
		return s, fmt.Errorf("%q is not the name of a switch", value.Key)
	}
	if s.Kind = int64(slices.Index(kindNames, value.Text)); s.Kind > 0 {
		return s, nil
	}
	delay, err := time.ParseDuration(value.Text)
	if err != nil || delay <= 0 || delay > 24*time.Hour {
		return s, fmt.Errorf("%q is not yield, hold, collect or a duration of up to a day", value.Text)
	}
	s.Kind, s.Delay = emberabi.Delay, int64(delay)
	return s, nil
}

func parseSwitches(values []sim.Value) (all []emberabi.Switch, err error) {
	for _, value := range values {
		if value.Text == removed {
			continue
		}
		one, err := parseSwitch(value)
		if err != nil {
			return nil, err
		}
		all = append(all, one)
	}
	return all, nil
}
