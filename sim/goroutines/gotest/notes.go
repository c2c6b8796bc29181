package gotest

import (
	"fmt"
	"slices"
	"strings"
)

// A note tells the user something about a test without failing it.

// A sharedNote is one whose cause many tests may have, such as a goroutine that a constructor starts.
// The package's output has each text once.
type sharedNote struct{ test, text string }

func (t *test) addSharedNote(name, text string) {
	t.sharedNotes = append(t.sharedNotes, sharedNote{name, text})
}

// noTestsWarning is what package testing prints if the flags have left a test without subtests.
const noTestsWarning = "testing: warning: no tests to run\n"

// isSelected reports whether -run and -skip have left anything of the test to run.
func (t *test) isSelected() bool {
	if t.undivided == nil {
		return t.command.replay != nil
	}
	return t.undivided.failed() || !strings.Contains(t.undivided.output, noTestsWarning)
}

func (t *test) noteEmptySelection() {
	if t.undivided != nil && !t.isSelected() {
		t.addSharedNote(t.name, "has no subtest that -run and -skip select")
	}
}

func (c *command) printOwnNotes(out *output, t *test) {
	notes := t.notes
	if c.verbose && c.replay == nil {
		notes = append(notes, c.baseline.describe(t)...)
	}
	for _, note := range notes {
		fmt.Fprintln(out, "note:", note)
	}
}

// printSharedNotes prints one note for each cause. Without -v, it names only the first few tests.
func (c *command) printSharedNotes(out *output, tests []*test) {
	const mostNamed = 3
	var texts []string
	names := map[string][]string{}
	for _, t := range tests {
		if c.verbose {
			for _, name := range t.unexplored() {
				t.addSharedNote(name, "is not explored: it has run only in the default order")
			}
		}
		for _, note := range t.sharedNotes {
			if names[note.text] == nil {
				texts = append(texts, note.text)
			}
			names[note.text] = append(names[note.text], note.test)
		}
	}
	for _, text := range texts {
		all := slices.Compact(names[text])
		switch others := all[1:]; {
		case len(others) == 0:
		case len(all) <= mostNamed || c.verbose:
			text += fmt.Sprintf(" (likewise %s)", strings.Join(others, ", "))
		default:
			text += fmt.Sprintf(" (likewise %s and %d more)", strings.Join(all[1:mostNamed], ", "), len(all)-mostNamed)
		}
		fmt.Fprintln(out, "note:", all[0], text)
	}
}
