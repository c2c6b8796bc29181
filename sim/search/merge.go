package search

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// A Summary adds up the shards of one search.
type Summary struct {
	*Tally
	Build string
	// Saved has the paths of the shrunk runs, by seed.
	Saved map[uint64]string
	// Problems says why the search is incomplete, and so cannot pass.
	Problems []string

	shards []Shard
}

// Merge reads results from files, and from the directories that Save has filled. It returns a
// summary of each search in them, and an error for each file that it cannot read. Such a file hides
// nothing of the others.
func Merge(paths []string) ([]*Summary, []error) {
	m := &merger{byIdentity: map[identity]*Summary{}, byName: map[string]int{}}
	for _, path := range paths {
		m.read(path)
	}
	for _, s := range m.summaries {
		s.Sort()
		s.checkCompleteness()
		if len(s.Problems) > 0 && m.byName[s.Plan.Scenario] > 1 {
			s.addProblem("other results of %s have a different build, range or setting, and are not merged", s.Plan.Scenario)
		}
	}
	return m.summaries, m.errors
}

// An identity is what the shards of one search have in common.
type identity struct{ name, build, seeds, settings string }

type merger struct {
	summaries  []*Summary
	byIdentity map[identity]*Summary
	byName     map[string]int // the number of summaries
	errors     []error
}

func (m *merger) read(path string) {
	files, err := findResults(path)
	if err != nil {
		m.errors = append(m.errors, err)
	}
	for _, name := range files {
		if err := m.readFile(name); err != nil {
			m.errors = append(m.errors, err)
		}
	}
}

// findResults returns the files of results below a directory, or else the path itself.
func findResults(path string) (files []string, err error) {
	if info, err := os.Stat(path); err != nil || !info.IsDir() {
		return []string{path}, nil
	}
	err = fs.WalkDir(os.DirFS(path), ".", func(name string, _ fs.DirEntry, err error) error {
		if strings.HasSuffix(name, resultsSuffix) {
			files = append(files, filepath.Join(path, name))
		}
		return err
	})
	if err == nil && len(files) == 0 {
		err = fmt.Errorf("%s: the directory contains no results", path)
	}
	return files, err
}

// readFile reads the results of one shard, or of several that follow each other.
func (m *merger) readFile(name string) error {
	file, err := os.Open(name)
	if err != nil {
		return err
	}
	defer file.Close()
	const maxLine = 64 << 20
	lines := bufio.NewScanner(file)
	lines.Buffer(nil, maxLine)

	var current *Summary
	unfinished, torn := 0, false
	for number := 1; lines.Scan(); number++ {
		if !bytes.HasPrefix(lines.Bytes(), []byte("{")) {
			continue // log collectors mix in standard error
		}
		var line struct {
			header
			Run
			trailer
		}
		err := json.Unmarshal(lines.Bytes(), &line)
		switch _, isTorn := errors.AsType[*json.SyntaxError](err); {
		case isTorn:
			torn = true
		case err != nil:
			return fmt.Errorf("%s:%d: %w", name, number, err)
		case line.Plan != nil:
			current = m.beginShard(line.Plan)
			unfinished++
		case line.Verdict == "" && line.Wall == 0: // a line of a structured log
		case current == nil:
			return fmt.Errorf("%s:%d: the file does not start with the header of a sweep", name, number)
		case line.Wall > 0:
			current.endShard(name, &line.trailer)
			unfinished--
		default:
			current.Add(line.Run)
		}
	}
	switch {
	case lines.Err() != nil:
		return fmt.Errorf("%s: %w", name, lines.Err())
	case current == nil:
		return fmt.Errorf("%s: the file contains no results", name)
	case unfinished > 0 || torn:
		current.addProblem("%s is truncated: its sweep did not finish", name)
	}
	return nil
}

// beginShard returns the summary to which a shard belongs.
func (m *merger) beginShard(plan *builtPlan) *Summary {
	settings := plan.Reproduce
	// The command of a sweep begins with the program's path, which may differ between machines.
	if _, flags, isSweep := strings.Cut(settings, " --seed "+AnySeed); isSweep {
		settings = flags
	}
	id := identity{plan.Scenario, plan.Build, fmt.Sprint(plan.Seeds), settings}
	s := m.byIdentity[id]
	if s == nil {
		s = &Summary{Tally: NewTally(plan.Plan), Build: plan.Build, Saved: map[uint64]string{}}
		m.summaries = append(m.summaries, s)
		m.byIdentity[id] = s
		m.byName[plan.Scenario]++
	}
	s.shards = append(s.shards, plan.Shard)
	return s
}

func (s *Summary) endShard(file string, last *trailer) {
	s.Wall = max(s.Wall, last.Wall)
	if last.Error != "" {
		s.addProblem("%s: %s", file, last.Error)
	}
	maps.Copy(s.Saved, last.Saved)
	// The directory may have been copied from another machine.
	for seed, path := range last.Saved {
		beside := filepath.Join(filepath.Dir(file), filepath.Base(path))
		if _, err := os.Stat(beside); err == nil {
			s.Saved[seed] = beside
		}
	}
}

func (s *Summary) checkCompleteness() {
	missing, first := s.Missing()
	if missing > 0 {
		s.addProblem("%d seeds were not run, starting with %d", missing, first)
	}
	if hasWholeRange := s.Plan.Seeds != nil && missing == 0; !hasWholeRange {
		s.checkShards()
	}
	if doubled := s.Doubled(); doubled > 0 {
		s.addProblem("%d seeds were run more than once: the shards overlap", doubled)
	}
}

// checkShards requires all n shards, if there is one of n.
func (s *Summary) checkShards() {
	indexes := map[uint64][]uint64{} // by count
	for _, shard := range s.shards {
		if !slices.Contains(indexes[shard.Count], shard.Index) {
			indexes[shard.Count] = append(indexes[shard.Count], shard.Index)
		}
	}
	for _, count := range slices.Sorted(maps.Keys(indexes)) {
		first := Shard{Index: 1, Count: count}
		for slices.Contains(indexes[count], first.Index) {
			first.Index++
		}
		if first.Index <= count {
			s.addProblem("no results from %d of %d shards, starting with %v", count-uint64(len(indexes[count])), count, first)
		}
	}
}

func (s *Summary) addProblem(format string, args ...any) {
	s.Problems = append(s.Problems, fmt.Sprintf(format, args...))
}
