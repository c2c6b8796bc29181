package search

import (
	"fmt"
	"regexp"
	"strings"

	"al.essio.dev/pkg/shellescape"
)

// CommandLine joins words so that a POSIX shell passes each on unchanged. Every command that a
// front end prints gets its words from here.
func CommandLine(words ...string) string { return shellescape.QuoteCommand(words) }

// PathArgument returns a path in a form that no command takes for a flag.
func PathArgument(path string) string {
	if strings.HasPrefix(path, "-") && path != "-" {
		return "./" + path
	}
	return path
}

// AnySeed is the word that stands for the seed in the command of a plan.
const AnySeed = "SEED"

// anySeedValue matches AnySeed as the value of a flag or a variable. A name may have that word too.
var anySeedValue = regexp.MustCompile(`(^SIM_SEEDS=| --seed | -seeds=)SEED(\.\.SEED)?( |$)`)

// Reproduce returns the command line that repeats one run of a plan.
func Reproduce(plan *Plan, seed uint64, mix Mix) string {
	line := plan.Reproduce
	if at := anySeedValue.FindStringSubmatchIndex(line); at != nil {
		from, to := at[3], at[6]
		line = line[:from] + strings.ReplaceAll(line[from:to], AnySeed, fmt.Sprint(seed)) + line[to:]
	}
	if len(mix) > 0 {
		line += " " + CommandLine("--faults", strings.Join(mix, ","))
	}
	return line
}
