package cluster

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/internal/spelling"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/service"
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
	if time.Duration(m.Value) == sim.Never {
		return "no end"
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
	var clientOutage time.Duration
	if s.ClientOutage != nil {
		clientOutage = s.ClientOutage.Length
	}
	var transfer time.Duration
	for _, t := range r.Transfers {
		transfer = max(transfer, t.Length)
	}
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
		{"client-outage", int64(clientOutage), true},
		{"transfer", int64(transfer), true},
	}
}

// condition is a parsed element of Config.Expect.
type condition struct {
	measure  int // index in Result.Measures
	operator string
	// limit is in the measure's unit, or in millionths if isShare is set.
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
		total, what := int64(r.Service.Requests), "requests"
		if m.Name == "lost" {
			total = int64(r.Audit.Acknowledged)
			what = "acknowledged writes"
		}
		hundredths := 10_000 * value / max(total, 1)
		measured += fmt.Sprintf(" of %d %s (%d.%02d%%)", total, what, hundredths/100, hundredths%100)
		value *= random.Million
		limit *= max(total, 1)
	}
	switch {
	case value < limit:
		return measured, strings.Contains(c.operator, "<")
	case value > limit:
		return measured, strings.Contains(c.operator, ">")
	}
	return measured, strings.Contains(c.operator, "=")
}

// judgeWithFailures is like judge, but failed requests must not help a run to meet an upper limit
// for a latency. The latencies of withFailed include how long those requests have waited.
func (c condition) judgeWithFailures(r, withFailed *Result) (measured string, holds bool) {
	measured, holds = c.judge(r)
	isLatency := slices.Contains([]string{"median", "p99", "slowest"}, r.Measures()[c.measure].Name)
	if !holds || !isLatency || strings.Contains(c.operator, ">") {
		return measured, holds
	}
	if r.Service.Failed == r.Service.Requests {
		return "no reply at all", false
	}
	if waited, stillHolds := c.judge(withFailed); !stillHolds {
		return waited + " with the requests that failed", false
	}
	return measured, true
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
func (c *Cluster) checkExpectations(r *Result, requests []facts.Operation) {
	if len(c.Config.Expect) == 0 || c.World.Ended() {
		return
	}
	if r.Service.Requests == 0 || c.Config.Unchecked {
		c.World.Fail(sim.Unknown, "expect", "the expectations cannot be judged, because the run has no requests or no checks")
		return
	}
	var check string
	var missed []string
	withFailed := Result{Service: service.WithFailedRequests(r.Service, requests)}
	for _, text := range c.Config.Expect {
		condition, _ := parseCondition(text) // validate has checked it
		measured, holds := condition.judgeWithFailures(r, &withFailed)
		if holds && c.whyUndecided(condition, r) != "" {
			r.Expectations = append(r.Expectations, fmt.Sprintf("%s is undecided, with %s when the run ended", text, measured))
			continue
		}
		if holds {
			r.Expectations = append(r.Expectations, fmt.Sprintf("%s holds, with %s", text, measured))
			continue
		}
		r.Expectations = append(r.Expectations, fmt.Sprintf("%s is missed, with %s", text, measured))
		check = cmp.Or(check, "expect "+text)
		missed = append(missed, fmt.Sprintf("expected %s, but measured %s", text, measured))
	}
	if len(missed) > 0 {
		c.World.Fail(sim.Violation, check, strings.Join(missed, "; "))
	}
}
