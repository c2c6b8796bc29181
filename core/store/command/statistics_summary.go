package command

import "time"

// Summary is a copy of a node's command statistics, for a driver that exports metrics.
type Summary struct {
	// Commands are those that were executed or rejected at least once, sorted by name.
	Commands []CommandSummary
	// Errors counts the error replies by their first word, which a script can choose freely.
	Errors map[string]uint64
	// AtMost is the cumulative histogram of the durations of all commands, by upper bound.
	AtMost map[time.Duration]uint64
	// Timed is the number of executions in that histogram.
	Timed uint64
}

// CommandSummary is one command's line in INFO commandstats.
type CommandSummary struct {
	Name                    string
	Calls, Rejected, Failed uint64
	Spent                   time.Duration
}

// Summary returns a copy of the statistics.
func (s *Statistics) Summary() Summary {
	summary := Summary{Errors: map[string]uint64{}, AtMost: map[time.Duration]uint64{}}
	var all histogram
	for _, spec := range commands.numbered {
		c := &s.calls[spec.number]
		if c.calls+c.rejected > 0 {
			summary.Commands = append(summary.Commands, CommandSummary{spec.Name, c.calls, c.rejected, c.failed, c.spent})
		}
		if c.histogram != nil {
			for i, count := range c.histogram {
				all[i] += count
			}
		}
	}
	for i, count := range all {
		// The last bucket has no upper bound.
		if summary.Timed += count; i < len(all)-1 {
			summary.AtMost[all.edge(i)] = summary.Timed
		}
	}
	for _, e := range s.errors {
		summary.Errors[e.code] = e.count
	}
	return summary
}
