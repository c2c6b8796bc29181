package main

import (
	"cmp"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// dataPackages are the packages of the core that decide when data are kept, sent and deleted.
var dataPackages = []string{
	"core/internal/export", "core/internal/ownership", "core/internal/reshard", "core/internal/save", "core/internal/shard",
	"core/migration", "core/replication", "core/store/datalog", "core/store/replies",
}

// A branch is a basic block of dataPackages that few runs execute.
type branch struct {
	file string
	line int
	// runs is the number of batches that executed it, which is about the number of runs.
	runs int
	// tested is set if a unit test executes it.
	tested bool
	// text is the line on which it begins.
	text string
}

// listRareBranches runs the unit tests, and formats the rare branches that they miss too.
func listRareBranches(swept blocks) (string, error) {
	tested, err := coverUnitTests()
	if err != nil {
		return "", err
	}
	rare, err := rareBranches(swept, tested, os.ReadFile)
	if err != nil {
		return "", err
	}
	var text strings.Builder
	untested := 0
	for _, b := range rare {
		if !b.tested {
			untested++
			fmt.Fprintf(&text, "%6d  %s:%d: %s\n", b.runs, b.file, b.line, b.text)
		}
	}
	heading := fmt.Sprintf("\n%d branches that protect data were taken in at most %d runs. No unit test takes these %d:\n",
		len(rare), rareBatches, untested)
	return heading + text.String(), nil
}

// coverUnitTests returns the blocks that the tests of core and of dataPackages execute.
func coverUnitTests() (blocks, error) {
	directory, err := os.MkdirTemp("", "ember-gaps")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(directory)
	profile := filepath.Join(directory, "profile")
	var packages []string
	for _, name := range dataPackages {
		packages = append(packages, "./"+name)
	}
	arguments := []string{"test", "-vet=off", "-coverpkg", strings.Join(packages, ","), "-coverprofile", profile, "./core"}
	arguments = append(arguments, packages...)
	if err := command(directory, "go", arguments...).Run(); err != nil {
		return nil, fmt.Errorf("running the unit tests: %w", err)
	}
	text, err := os.ReadFile(profile)
	if err != nil {
		return nil, err
	}
	tested := blocks{}
	return tested, tested.add(string(text))
}

// rareBranches returns the rare branches in the order of the source. It leaves out assertions,
// which no run may reach.
func rareBranches(swept, tested blocks, read func(file string) ([]byte, error)) (rare []branch, err error) {
	sources := map[string][]string{}
	for name, block := range swept {
		file, span, _ := strings.Cut(name, ":")
		protectsData := slices.Contains(dataPackages, path.Dir(file))
		if block.batches > rareBatches || block.statements == 0 || !protectsData {
			continue
		}
		if sources[file] == nil {
			text, err := read(file)
			if err != nil {
				return nil, err
			}
			sources[file] = strings.Split(string(text), "\n")
		}
		var first, last, column int
		lines := sources[file]
		if _, err := fmt.Sscanf(span, "%d.%d,%d", &first, &column, &last); err != nil || last > len(lines) {
			return nil, fmt.Errorf("the coverage profile's block %s is not in the source", name)
		}
		if path.Base(file) != "check.go" && !isAssertion(lines, first, last) {
			rare = append(rare, branch{file, first, block.batches, tested[name].batches > 0, strings.TrimSpace(lines[first-1])})
		}
	}
	slices.SortFunc(rare, func(a, b branch) int { return cmp.Or(cmp.Compare(a.file, b.file), cmp.Compare(a.line, b.line)) })
	return rare, nil
}

var (
	panics        = regexp.MustCompile(`\bpanicf?\(`)
	checkFunction = regexp.MustCompile(`^func (\(.*?\) )?[cC]heck\w*\(.*\) error {`)
)

// isAssertion reports whether some lines, counted from 1, panic or are part of a function that
// checks invariants.
func isAssertion(lines []string, first, last int) bool {
	if slices.ContainsFunc(lines[first-1:last], panics.MatchString) {
		return true
	}
	for _, line := range slices.Backward(lines[:first]) {
		if strings.HasPrefix(line, "func ") {
			return checkFunction.MatchString(line)
		}
	}
	return false
}
