package main

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"sync"

	"github.com/ember-cluster/ember/sim/search"
)

// measurement is the result of a sweep.
type measurement struct {
	tally    search.Tally
	blocks   blocks
	coverage coverage
}

// measure builds embersim with coverage counters, sweeps, and prints the sweep's report. If the
// sweep finishes but fails, measure returns both the measurement and an error.
func measure(seeds, profile string, jobs int) (*measurement, error) {
	directory, err := os.MkdirTemp("", "ember-gaps")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(directory)
	program := filepath.Join(directory, "embersim")
	// A program writes its counters only if its main package has some.
	const covered = "-coverpkg=./core/...,./cmd/embersim"
	if err := command(directory, "go", "build", "-cover", covered, "-o", program, "./cmd/embersim").Run(); err != nil {
		return nil, fmt.Errorf("building embersim: %w", err)
	}
	m := &measurement{blocks: blocks{}}
	files, err := m.sweep(program, seeds, cmp.Or(jobs, runtime.GOMAXPROCS(0)))
	if err != nil {
		return nil, err
	}
	var failure error
	if err := command(directory, program, append([]string{"report", "--gaps"}, files...)...).Run(); err != nil {
		failure = fmt.Errorf("the sweep failed: %w", err)
	}
	m.coverage = m.blocks.byPackage()
	if profile != "" {
		failure = errors.Join(failure, os.WriteFile(profile, []byte(m.blocks.profile()), 0o644))
	}
	return m, failure
}

// sweep runs the seeds, and returns the files with the results. It starts a process for each batch,
// so that each has its own counters.
func (m *measurement) sweep(program, seeds string, jobs int) (files []string, err error) {
	var results [batches]batch
	var running sync.WaitGroup
	free := make(chan struct{}, jobs)
	for i := range results {
		free <- struct{}{}
		running.Go(func() {
			results[i] = runBatch(program, seeds, i+1)
			<-free
		})
	}
	running.Wait()
	for _, result := range results {
		if result.err != nil {
			return nil, result.err
		}
		if err := errors.Join(m.tally.Read(result.file, bytes.NewReader(result.report)), m.blocks.add(result.profile)); err != nil {
			return nil, errors.Join(result.failure, err)
		}
		files = append(files, result.file)
	}
	return files, nil
}

// batch is the result of one shard of a sweep.
type batch struct {
	// report is the sweep's output, which file has too.
	file    string
	report  []byte
	profile string
	// failure is set if the sweep failed. The final report repeats a failed run.
	failure error
	err     error
}

func runBatch(program, seeds string, number int) (b batch) {
	directory := filepath.Join(filepath.Dir(program), fmt.Sprint("batch-", number))
	if b.err = os.Mkdir(directory, 0o700); b.err != nil {
		return b
	}
	shard := command(directory, program,
		"sweep", "--seeds", seeds, "--shard", fmt.Sprintf("%d/%d", number, batches), "--jobs", "1", "--json", "--require-marks")
	shard.Stdout = nil
	b.report, b.failure = shard.Output()
	b.file = filepath.Join(directory, "report.json")
	profile := filepath.Join(directory, "profile")
	if err := command(directory, "go", "tool", "covdata", "textfmt", "-i", directory, "-o", profile).Run(); err != nil {
		b.err = errors.Join(b.failure, fmt.Errorf("converting the coverage counters: %w", err))
		return b
	}
	text, err := os.ReadFile(profile)
	b.profile = string(text)
	b.err = errors.Join(err, os.WriteFile(b.file, b.report, 0o600))
	return b
}

// command returns a command that prints to this program's output and writes its coverage counters
// into directory.
func command(directory, name string, arguments ...string) *exec.Cmd {
	c := exec.Command(name, arguments...)
	c.Env, c.Stdout, c.Stderr = append(os.Environ(), "GOCOVERDIR="+directory), os.Stdout, os.Stderr
	return c
}
