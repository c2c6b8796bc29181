package commands

import (
	_ "embed"
	"slices"
	"strings"
)

var (
	//go:embed rows.txt
	rowsFile string
	//go:embed scripts.lua
	scriptsFile string
)

// dataset is data with the rows that run on it.
type dataset struct {
	name  string
	setup []step
	rows  []row
}

// row is a line of rows.txt.
type row struct {
	text              string
	prepare, measured []step
}

// step is a command with its prefix, if it has one.
type step struct {
	prefix string
	// variable is the name after the prefix "let".
	variable string
	words    []string
}

// datasets parses rows.txt.
func datasets() (all []*dataset) {
	var current []*dataset
	for line := range strings.Lines(rowsFile) {
		line = strings.TrimSpace(line)
		switch first, rest, _ := strings.Cut(line, " "); first {
		case "", "#":
		case "==":
			current = nil
			for name := range strings.FieldsSeq(rest) {
				at := slices.IndexFunc(all, func(d *dataset) bool { return d.name == name })
				if at < 0 {
					at, all = len(all), append(all, &dataset{name: name})
				}
				current = append(current, all[at])
			}
		case "setup":
			for _, d := range current {
				d.setup = append(d.setup, parseSteps(rest)...)
			}
		default:
			for _, d := range current {
				d.rows = append(d.rows, parseRow(line))
			}
		}
	}
	return all
}

func parseRow(line string) row {
	if prepare, measured, ok := strings.Cut(line, " => "); ok {
		return row{text: line, prepare: parseSteps(prepare), measured: parseSteps(measured)}
	}
	return row{text: line, measured: parseSteps(line)}
}

func parseSteps(text string) (steps []step) {
	for command := range strings.SplitSeq(text, " ; ") {
		switch words := strings.Fields(command); words[0] {
		case "each", "hundredth", "clients":
			steps = append(steps, step{prefix: words[0], words: words[1:]})
		case "let":
			steps = append(steps, step{prefix: words[0], variable: words[1], words: words[2:]})
		default:
			steps = append(steps, step{words: words})
		}
	}
	return steps
}

// scripts returns the scripts of scripts.lua by name.
func scripts() map[string]string {
	byName := map[string]string{}
	for _, section := range strings.Split(scriptsFile, "--- ")[1:] {
		name, source, _ := strings.Cut(section, "\n")
		byName[name] = source
	}
	return byName
}
