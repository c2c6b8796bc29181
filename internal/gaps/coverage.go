package main

import (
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

// coverage has the statements of each package of the core.
type coverage map[string]statements

type statements struct{ run, all int }

// parseProfile reads a coverage profile, whose lines are "file:range statements count".
func parseProfile(text string) (coverage, error) {
	c := coverage{}
	for line := range strings.Lines(text) {
		if !strings.HasPrefix(line, module+"core/") {
			continue
		}
		var block string
		var size, count int
		if _, err := fmt.Sscan(strings.TrimPrefix(line, module), &block, &size, &count); err != nil {
			return nil, fmt.Errorf("the coverage profile has the line %q: %w", line, err)
		}
		for _, name := range []string{path.Dir(block), allPackages} {
			c[name] = statements{run: c[name].run + size*min(count, 1), all: c[name].all + size}
		}
	}
	if len(c) == 0 {
		return nil, errors.New("the coverage profile has no package of the core")
	}
	return c, nil
}

func (c coverage) packages() []string { return slices.Sorted(maps.Keys(c)) }

func (s statements) percent() float64 { return 100 * float64(s.run) / float64(max(s.all, 1)) }

// table formats the coverage beside the accepted one.
func (c coverage) table(accepted coverage) string {
	var text strings.Builder
	fmt.Fprintf(&text, "%-28s %10s %7s %9s\n", "package", "statements", "run", "accepted")
	for _, name := range c.packages() {
		fmt.Fprintf(&text, "%-28s %10d %6.1f%% %8.1f%%\n", name, c[name].all, c[name].percent(), accepted[name].percent())
	}
	return text.String()
}
