package cluster

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/internal/spelling"
	"github.com/ember-cluster/ember/sim"
)

// A Measure is one figure of a run, which Config.Expect can name.
type Measure struct {
	Name string
	// Value is a count, or a time in nanoseconds.
	Value  int64
	isTime bool
}

// String returns the value, rounded to three digits if it is a time.
func (m Measure) String() string {
	if !m.isTime {
		return strconv.FormatInt(m.Value, 10)
	}
	unit := time.Duration(1)
	for rest := m.Value; rest >= 1000; rest /= 10 {
		unit *= 10
	}
	return time.Duration(m.Value).Round(unit).String()
}

// Measures returns the figures of a run, always in the same order.
func (r *Result) Measures() []Measure {
	s := &r.Service
	return []Measure{
		{"outage", int64(s.LongestOutage), true},
		{"downtime", int64(s.Downtime), true},
		{"failovers", int64(s.PrimaryChanges), false},
		{"requests", int64(s.Requests), false},
		{"failed", int64(s.Failed), false},
		{"lost", int64(r.Audit.Lost.Total()), false},
		{"median", int64(s.MedianLatency), true},
		{"p99", int64(s.P99Latency), true},
		{"slowest", int64(s.MaxLatency), true},
		{"redirects", int64(s.Redirects), false},
		{"slots-moved", int64(r.Changes.SlotsMoved), false},
	}
}

// condition is a parsed element of Config.Expect.
type condition struct {
	measure  int // index in Result.Measures
	operator string
	// limit is in the measure's unit, or in millionths of the requests if isShare is set.
	limit   int64
	isShare bool
}

func parseCondition(text string) (c condition, err error) {
	at := strings.IndexAny(text, "<=>")
	if at <= 0 {
		return c, fmt.Errorf("%q is not a condition such as outage<3s or lost=0", text)
	}
	name, limit := text[:at], strings.TrimLeft(text[at:], "<=>")
	c.operator = text[at : len(text)-len(limit)]
	if !slices.Contains([]string{"<", "<=", "=", ">=", ">"}, c.operator) {
		return c, fmt.Errorf("%s: the comparisons are <, <=, =, >= and >", text)
	}
	measures := new(Result).Measures()
	var names []string
	for _, m := range measures {
		names = append(names, m.Name)
	}
	c.measure = slices.Index(names, name)
	if c.measure < 0 {
		if hint := spelling.Hint(name, "%q", names); hint != "" {
			return c, fmt.Errorf("there is no measure %q%s", name, hint)
		}
		return c, fmt.Errorf("there is no measure %q: the measures are %s", name, strings.Join(names, ", "))
	}
	percent, hasPercent := strings.CutSuffix(limit, "%")
	c.isShare = hasPercent && (name == "failed" || name == "redirects" || name == "lost")
	switch {
	case measures[c.measure].isTime:
		span, err := time.ParseDuration(limit)
		if err != nil || span < 0 {
			return c, fmt.Errorf("%s: the limit must be a time, such as 3s or 20ms", text)
		}
		c.limit = int64(span)
	case c.isShare:
		whole, fraction, _ := strings.Cut(percent, ".")
		c.limit, err = strconv.ParseInt(whole+(fraction + "0000")[:4], 10, 64)
		isNumber := err == nil && percent != "" && len(fraction) <= 4
		if !isNumber || c.limit < 0 || c.limit > random.Million {
			return c, fmt.Errorf("%s: the limit must be from 0%% to 100%%, with at most four decimals", text)
		}
	default:
		c.limit, err = strconv.ParseInt(limit, 10, 64)
		if err != nil || c.limit < 0 {
			return c, fmt.Errorf("%s: the limit must be a whole number", text)
		}
	}
	return c, nil
}

// judge reports whether a run meets the condition, and describes what it has measured.
func (c condition) judge(r *Result) (measured string, holds bool) {
	m := r.Measures()[c.measure]
	measured = m.String()
	value, limit := m.Value, c.limit
	if c.isShare {
		requests := int64(r.Service.Requests)
		hundredths := 10_000 * value / requests
		measured += fmt.Sprintf(" of %d requests (%d.%02d%%)", requests, hundredths/100, hundredths%100)
		value *= random.Million
		limit *= requests
	}
	switch {
	case value < limit:
		return measured, strings.Contains(c.operator, "<")
	case value > limit:
		return measured, strings.Contains(c.operator, ">")
	}
	return measured, strings.Contains(c.operator, "=")
}

func (c *Config) validateExpectations() error {
	for _, text := range c.Expect {
		if _, err := parseCondition(text); err != nil {
			return &lineError{"expect " + text, fmt.Errorf("cluster: %w", err)}
		}
	}
	return nil
}

// checkExpectations fails a run that has missed an expectation. The check is named after the first
// one, so that shrinking keeps that. A run that has measured nothing gets no verdict.
func (c *Cluster) checkExpectations(r *Result) {
	if len(c.Config.Expect) == 0 || c.World.Ended() {
		return
	}
	if r.Service.Requests == 0 || c.Config.Unchecked {
		c.World.Fail(sim.Unknown, "expect", "the expectations cannot be judged, because the run has no requests or no checks")
		return
	}
	var check string
	var missed []string
	for _, text := range c.Config.Expect {
		condition, _ := parseCondition(text) // validate has checked it
		if measured, holds := condition.judge(r); !holds {
			if check == "" {
				check = "expect " + text
			}
			missed = append(missed, fmt.Sprintf("expected %s, but measured %s", text, measured))
		}
	}
	if len(missed) > 0 {
		c.World.Fail(sim.Violation, check, strings.Join(missed, "; "))
	}
}

// checkPlayed withholds the verdict of a strict run in which an operator's input had no effect.
func (c *Cluster) checkPlayed() {
	if !c.Config.Strict || c.World.Ended() {
		return
	}
	if unplayed := slices.Concat(c.env.Unplayed, c.aims.Waiting()); len(unplayed) > 0 {
		c.World.Fail(sim.Unknown, "unplayed", "not played: "+strings.Join(unplayed, "; "))
	}
}

// checkOutageEnded withholds the verdict of a strict run whose longest outage was ended by the heal
// or has not ended at all, because the measured length then says only when the run stopped.
func (c *Cluster) checkOutageEnded(r *Result) {
	if !c.Config.Strict || c.World.Ended() {
		return
	}
	at := slices.IndexFunc(r.Service.Outages, func(o Outage) bool {
		spansHeal := o.Start < c.Config.Chaos && c.Config.Chaos < o.Start+o.Length
		return spansHeal && o.Length == r.Service.LongestOutage
	})
	if at < 0 {
		return
	}
	// Any fault may prolong the outage, not only the one that has begun it.
	isEndless := func(f sim.Fault) bool { return f.For == 0 && !f.Kind.Instant() }
	var advice string
	switch {
	case slices.ContainsFunc(c.facts.Plan.Faults, isEndless):
		advice = "give each fault an end with for=, or the run a longer duration"
	case c.facts.PartlyHealed:
		advice = "the shard may have lost its data, and need an operator"
	default:
		return
	}
	c.World.Fail(sim.Unknown, "unfinished outage", fmt.Sprintf(
		"%s still accepted no write when the run ended its faults at %v, so the outage may never end by itself: %s",
		r.Service.Outages[at].Shard, c.Config.Chaos, advice))
}
