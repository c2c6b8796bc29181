package main

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
)

const module = "github.com/ember-cluster/ember/"

// allPackages is the key of the sum in a coverage.
const allPackages = "core/..."

// A sweep runs in batches, each with coverage counters of its own. Counters for each run would take
// longer to convert than the runs take. A block that at most rareBatches reach was reached by about
// that many runs.
const batches, rareBatches = 40, 3

// blocks has the basic blocks of the core, by "file:range".
type blocks map[string]block

type block struct {
	statements int
	// batches is the number of batches that executed the block.
	batches int
}

// add adds the coverage profile of one batch, whose lines are "file:range statements count".
func (b blocks) add(profile string) error {
	for line := range strings.Lines(profile) {
		if !strings.HasPrefix(line, module+"core/") {
			continue
		}
		var name string
		var size, count int
		if _, err := fmt.Sscan(strings.TrimPrefix(line, module), &name, &size, &count); err != nil {
			return fmt.Errorf("the coverage profile has the line %q: %w", line, err)
		}
		b[name] = block{size, b[name].batches + min(count, 1)}
	}
	if len(b) == 0 {
		return errors.New("the coverage profile has no package of the core")
	}
	return nil
}

// profile returns a coverage profile whose counts are the numbers of batches.
func (b blocks) profile() string {
	var text strings.Builder
	text.WriteString("mode: count\n")
	for _, name := range slices.Sorted(maps.Keys(b)) {
		fmt.Fprintf(&text, "%s%s %d %d\n", module, name, b[name].statements, b[name].batches)
	}
	return text.String()
}

// sum adds up the blocks under the names that keys returns for their files.
func (b blocks) sum(keys func(file string) []string) coverage {
	c := coverage{}
	for name, block := range b {
		file, _, _ := strings.Cut(name, ":")
		for _, key := range keys(file) {
			s := c[key]
			s.all += block.statements
			if block.batches > 0 {
				s.run += block.statements
			}
			if block.batches > 0 && block.batches <= rareBatches {
				s.rare += block.statements
			}
			c[key] = s
		}
	}
	return c
}

func (b blocks) byPackage() coverage {
	return b.sum(func(file string) []string { return []string{path.Dir(file), allPackages} })
}

// rarestFiles formats the files with the most statements that only a few runs executed.
func (b blocks) rarestFiles(count int) string {
	c := b.sum(func(file string) []string { return []string{file} })
	files := slices.DeleteFunc(c.packages(), func(file string) bool { return c[file].rare == 0 })
	slices.SortStableFunc(files, func(a, b string) int { return cmp.Compare(c[b].rare, c[a].rare) })
	var text strings.Builder
	fmt.Fprintf(&text, "\nthe files with the most statements that only 1 to %d of %d batches of runs executed:\n", rareBatches, batches)
	for _, file := range files[:min(count, len(files))] {
		fmt.Fprintf(&text, "%6d  %s\n", c[file].rare, file)
	}
	return text.String()
}

// coverage has the statements of each package of the core.
type coverage map[string]statements

// statements counts all statements, those that were run, and those of them that were rarely run.
type statements struct{ all, run, rare int }

func (c coverage) packages() []string { return slices.Sorted(maps.Keys(c)) }

func (s statements) percent() float64 { return 100 * float64(s.run) / float64(max(s.all, 1)) }

// table formats the coverage beside the accepted one.
func (c coverage) table(accepted coverage) string {
	var text strings.Builder
	fmt.Fprintf(&text, "%-28s %10s %7s %9s %7s\n", "package", "statements", "run", "accepted", "rarely")
	for _, name := range c.packages() {
		s := c[name]
		fmt.Fprintf(&text, "%-28s %10d %6.1f%% %8.1f%% %7d\n", name, s.all, s.percent(), accepted[name].percent(), s.rare)
	}
	return text.String()
}
