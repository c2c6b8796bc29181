package stacks

import (
	"regexp"

	"github.com/ember-cluster/ember/sim"
)

// These match the failures that the runtime prints itself, up to the end of the first stack.
var (
	raceReport  = regexp.MustCompile(`(?s)WARNING: DATA RACE\n.*?\n==================`)
	fatalReport = regexp.MustCompile(`(?ms)^(fatal error: [^\n]*)(.*?\ngoroutine .*?(\n\n|\z))?`)
)

// simulatorFrames matches the end of a stack in a race report, from where the kernel calls Main.
var simulatorFrames = regexp.MustCompile(`(?s)  \S+/kernel\.\(\*process\)\.startMain\.func.*?\n([\n=])`)

// Diagnose finds a data race or a fatal error in the output of a real process. The report is empty
// if there is none.
func Diagnose(output string) (verdict sim.Verdict, check, report string) {
	if race := raceReport.FindString(output); race != "" {
		return sim.Violation, "data race", simulatorFrames.ReplaceAllString(race, "$1")
	}
	if match := fatalReport.FindStringSubmatch(output); match != nil {
		return sim.Crashed, match[1], match[0]
	}
	return sim.OK, "", ""
}
