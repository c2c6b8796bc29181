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

	"github.com/ember-cluster/ember/sim/sweep"
)

// measurement is the result of a sweep.
type measurement struct {
	tally    sweep.Tally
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
	if err := command(directory, "go", "build", "-cover", "-coverpkg=./core/...,./cmd/embersim", "-o", program, "./cmd/embersim").Run(); err != nil {
		return nil, fmt.Errorf("building embersim: %w", err)
	}
	m := &measurement{}
	files, err := m.sweep(program, seeds, cmp.Or(jobs, runtime.GOMAXPROCS(0)))
	if err != nil {
		return nil, err
	}
	var failure error
	if err := command(directory, program, append([]string{"report", "--gaps"}, files...)...).Run(); err != nil {
		failure = fmt.Errorf("the sweep failed: %w", err)
	}
	profile = cmp.Or(profile, filepath.Join(directory, "profile"))
	if err := command(directory, "go", "tool", "covdata", "textfmt", "-i", directory, "-o", profile).Run(); err != nil {
		return nil, fmt.Errorf("converting the coverage counters: %w", err)
	}
	text, err := os.ReadFile(profile)
	if err == nil {
		m.coverage, err = parseProfile(string(text))
	}
	if err != nil {
		return nil, err
	}
	return m, failure
}

// sweep runs the seeds, and returns the files with the results. It starts a process for each job,
// because threads that write the same counters slow each other down.
func (m *measurement) sweep(program, seeds string, jobs int) (files []string, err error) {
	directory, outputs, failures := filepath.Dir(program), make([]bytes.Buffer, jobs), make([]error, jobs)
	var running sync.WaitGroup
	for job := range jobs {
		shard := command(directory, program, "sweep", "--seeds", seeds, "--shard", fmt.Sprintf("%d/%d", job+1, jobs), "--jobs", "1", "--json", "--require-marks")
		shard.Stdout = &outputs[job]
		running.Go(func() { failures[job] = shard.Run() }) // the report repeats a failed run
	}
	running.Wait()
	for job := range jobs {
		file := filepath.Join(directory, fmt.Sprintf("shard-%d.json", job+1))
		if err := errors.Join(os.WriteFile(file, outputs[job].Bytes(), 0o600), m.tally.Read(file, &outputs[job])); err != nil {
			return nil, errors.Join(failures[job], err)
		}
		files = append(files, file)
	}
	return files, nil
}

// command returns a command that prints to this program's output and writes its coverage counters
// into directory.
func command(directory, name string, arguments ...string) *exec.Cmd {
	c := exec.Command(name, arguments...)
	c.Env, c.Stdout, c.Stderr = append(os.Environ(), "GOCOVERDIR="+directory), os.Stdout, os.Stderr
	return c
}
