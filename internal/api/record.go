package main

import (
	"fmt"
	"slices"
	"strings"
)

// parseRecord reads one fact from each line. It ignores empty lines and lines that start with #.
func parseRecord(text string) ([]fact, error) {
	var facts []fact
	for i, line := range strings.Split(text, "\n") {
		if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
			continue
		}
		name, property, ok := strings.Cut(line, ": ")
		if !ok {
			return nil, fmt.Errorf("line %d is not of the form \"name: property\"", i+1)
		}
		facts = append(facts, fact{name, property})
	}
	return facts, nil
}

// check returns one message for each fact of the record that no longer holds and is not among the
// exceptions, and one for each exception that is not needed.
func check(m *module, record, exceptions []fact) []string {
	d := describe(m, record)
	holds := map[fact]bool{}
	for _, f := range slices.Concat(d.facts, d.implied) {
		holds[f] = true
	}
	current := map[string][]string{}
	for _, f := range d.facts {
		current[f.name] = append(current[f.name], f.property)
	}

	var problems []string
	for _, f := range record {
		if holds[f] || slices.Contains(exceptions, f) {
			continue
		}
		now := "removed"
		if properties := current[f.name]; properties != nil {
			now = strings.Join(properties, "; ")
		}
		problems = append(problems, fmt.Sprintf("%s\n\tnow: %s", f, now))
	}
	for _, f := range exceptions {
		if holds[f] || !slices.Contains(record, f) {
			problems = append(problems, fmt.Sprintf("%s\n\tthis exception is not needed", f))
		}
	}
	return problems
}
