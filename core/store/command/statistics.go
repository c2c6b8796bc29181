package command

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/ember-cluster/ember/core/store/session"
	"github.com/ember-cluster/ember/core/store/settings"
)

// Statistics holds the command statistics for INFO, SLOWLOG and LATENCY.
type Statistics struct {
	// calls is indexed by Spec.number.
	calls []callCount
	// allSlow is the sum of the slow executions in calls.
	allSlow slowCount
	// errors are sorted by code.
	errors []errorCount
	slow   slowLog
	events []latencyEvent
	// largeRequests and largeReplies are the other logs of COMMANDLOG.
	largeRequests, largeReplies slowLog
	// hot is the current or last session of HOTKEYS, or nil.
	hot *hotKeys
}

// callCount is one command's line in INFO commandstats.
type callCount struct {
	calls, rejected, failed uint64
	spent                   time.Duration
	// histogram is nil until a duration is recorded.
	histogram *histogram
	slow      slowCount
}

// slowCount sums up the executions that have entered the slow log.
type slowCount struct {
	count          uint64
	total, longest time.Duration
}

func (s *slowCount) add(more slowCount) {
	s.count += more.count
	s.total += more.total
	s.longest = max(s.longest, more.longest)
}

// slowFields returns the fields of INFO stats about the slow log.
func (s *Statistics) slowFields() []Field {
	all := &s.allSlow
	return []Field{
		{"slowlog_commands_count", strconv.FormatUint(all.count, 10)},
		{"slowlog_commands_time_ms_max", formatMilliseconds(all.longest)},
		{"slowlog_commands_time_ms_sum", formatMilliseconds(all.total)},
	}
}

// formatMilliseconds formats a duration with two decimals.
func formatMilliseconds(d time.Duration) string {
	return fmt.Sprintf("%d.%02d", d.Milliseconds(), d.Microseconds()/10%100)
}

// errorCount is one error code's line in INFO errorstats.
type errorCount struct {
	code  string
	count uint64
}

// maxErrorCodes limits the number of distinct error codes.
const maxErrorCodes = 128

// NewStatistics returns empty statistics.
func NewStatistics() *Statistics {
	return &Statistics{calls: make([]callCount, len(commands.numbered))}
}

// Reset clears the counters. SLOWLOG and LATENCY have their own reset commands.
func (s *Statistics) Reset() {
	clear(s.calls)
	s.allSlow = slowCount{}
	s.errors = nil
}

// Execution describes one execution of a command.
type Execution struct {
	Spec     *Spec
	Args     [][]byte
	Session  *session.Session
	Wall     int64         // when it finished, in Unix milliseconds
	Duration time.Duration // 0 if the node cannot measure it
	// kept is the slow log's copy of Args, after Keep has dropped them.
	kept []string
}

// Keep copies what is needed from Args, for an execution that outlives its arguments.
// It truncates them as the default settings do.
func (e *Execution) Keep() { e.KeepWithin(&defaultSettings) }

// KeepWithin is Keep with the given limits of the slow log.
func (e *Execution) KeepWithin(limits *settings.Settings) {
	e.kept, e.Args = e.shownArguments(limits), nil
}

// shownArguments returns what the slow log shows of the arguments.
func (e *Execution) shownArguments(limits *settings.Settings) []string {
	if e.kept != nil {
		return e.kept
	}
	return shownArguments(e.Spec.redacted(e.Args), limits)
}

// Executed counts an execution, and whether it replied with an error. Took or TookTogether records
// its duration.
func (s *Statistics) Executed(spec *Spec, failed bool) {
	count := &s.calls[spec.number]
	count.calls++
	if failed {
		count.failed++
	}
}

// ExecutedTimes counts several successful executions.
func (s *Statistics) ExecutedTimes(spec *Spec, times int) {
	s.calls[spec.number].calls += uint64(times)
}

// Calls returns the number of executions of a command or subcommand.
func (s *Statistics) Calls(spec *Spec) uint64 { return s.calls[spec.number].calls }

// Postponed cancels the next Executed for a command that has blocked and will run again.
func (s *Statistics) Postponed(spec *Spec) { s.calls[spec.number].calls-- }

// Took records the duration of an execution.
func (s *Statistics) Took(e *Execution, settings *settings.Settings) {
	s.took(e.Spec, e.Duration, 1)
	if settings.SlowlogSlowerThan >= 0 && e.Duration.Microseconds() >= settings.SlowlogSlowerThan && !e.Spec.Flags.Has(SkipSlowlog) {
		s.slow.add(e, e.Duration.Microseconds(), settings.SlowlogMaxLength, settings)
		execution := slowCount{1, e.Duration, e.Duration}
		s.calls[e.Spec.number].slow.add(execution)
		s.allSlow.add(execution)
	}
	s.recordSpike(e, settings)
}

// TookTogether records consecutive executions that were timed as a group. first is the first
// execution and holds the total duration, of which each gets an equal share. A group never enters
// the slow log, because the slow command cannot be identified.
func (s *Statistics) TookTogether(specs []*Spec, first *Execution, settings *settings.Settings) {
	if len(specs) == 1 {
		s.Took(first, settings)
		return
	}
	share := first.Duration / time.Duration(len(specs))
	for len(specs) > 0 { // runs of the same command are common
		same := 1
		for same < len(specs) && specs[same] == specs[0] {
			same++
		}
		s.took(specs[0], share, same)
		specs = specs[same:]
	}
	s.recordSpike(first, settings)
}

// recordSpike records a LATENCY sample if the execution reached the threshold.
func (s *Statistics) recordSpike(e *Execution, settings *settings.Settings) {
	if settings.LatencyThreshold == 0 || e.Duration.Milliseconds() < settings.LatencyThreshold {
		return
	}
	event := "command"
	if e.Spec.Flags.Has(Fast) {
		event = "fast-command"
	}
	s.RecordLatency(event, e.Wall, e.Duration)
}

// Rejected counts a command that was refused before it ran. spec is nil for an unknown command.
func (s *Statistics) Rejected(spec *Spec) {
	if spec != nil {
		s.calls[spec.number].rejected++
	}
}

// Failed counts an error reply by its first word. reply excludes the leading '-'.
func (s *Statistics) Failed(reply []byte) {
	end := slices.IndexFunc(reply, func(b byte) bool { return b <= ' ' })
	if end < 0 {
		end = len(reply)
	}
	code := reply[:end]
	at, found := slices.BinarySearchFunc(s.errors, string(code), func(e errorCount, code string) int { return cmp.Compare(e.code, code) })
	switch {
	case found:
		s.errors[at].count++
	case len(s.errors) < maxErrorCodes:
		s.errors = slices.Insert(s.errors, at, errorCount{code: string(code), count: 1})
	}
}

// TotalCalls returns the number of commands executed, including those in transactions but not
// rejected ones.
func (s *Statistics) TotalCalls() uint64 {
	total := uint64(0)
	for i := range s.calls {
		total += s.calls[i].calls
	}
	return total
}

// TotalErrors returns how many error replies were counted.
func (s *Statistics) TotalErrors() uint64 {
	total := uint64(0)
	for i := range s.errors {
		total += s.errors[i].count
	}
	return total
}

func (s *Statistics) errorFields() []Field {
	fields := make([]Field, len(s.errors))
	for i, e := range s.errors {
		fields[i] = Field{"errorstat_" + e.code, "count=" + strconv.FormatUint(e.count, 10)}
	}
	return fields
}

// commandFields returns the lines of INFO commandstats, sorted by name.
func (s *Statistics) commandFields() []Field {
	var fields []Field
	for _, spec := range commands.numbered {
		c := &s.calls[spec.number]
		if c.calls+c.rejected == 0 {
			continue
		}
		micros := c.spent.Microseconds()
		hundredths := int64(0) // of a microsecond per call
		if c.calls > 0 {
			hundredths = int64(c.spent) / 10 / int64(c.calls)
		}
		fields = append(fields, Field{
			"cmdstat_" + spec.Name,
			fmt.Sprintf("calls=%d,usec=%d,usec_per_call=%d.%02d,rejected_calls=%d,failed_calls=%d",
				c.calls, micros, hundredths/100, hundredths%100, c.rejected, c.failed),
		})
		if slow := c.slow; slow.count > 0 {
			fields[len(fields)-1].Value += fmt.Sprintf(",slowlog_count=%d,slowlog_time_ms_sum=%s,slowlog_time_ms_max=%s",
				slow.count, formatMilliseconds(slow.total), formatMilliseconds(slow.longest))
		}
	}
	return fields
}
