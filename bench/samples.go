package main

import (
	"strings"
	"time"

	"github.com/ember-cluster/ember/bench/internal/load"
)

// trial is one load with the name of its test.
type trial struct {
	test string
	load load.Load
}

// sampleRows returns a row for each figure of the samples.
func sampleRows(test string, samples [][]load.Sample) []row {
	return []row{
		newRow(test, rate, pick(samples, func(s load.Sample) float64 { return s.Rate })),
		newRow(test, processor, pick(samples, func(s load.Sample) float64 { return microseconds(s.Processor) })),
		newRow(test, p50, pick(samples, func(s load.Sample) float64 { return milliseconds(s.P50) })),
		newRow(test, p99, pick(samples, func(s load.Sample) float64 { return milliseconds(s.P99) })),
	}
}

// pick extracts one figure from all samples.
func pick[T any](samples [][]T, figure func(T) float64) [][]float64 {
	values := make([][]float64, len(samples))
	for i := range samples {
		for _, s := range samples[i] {
			values[i] = append(values[i], figure(s))
		}
	}
	return values
}

func microseconds(d time.Duration) float64 { return float64(d) / float64(time.Microsecond) }
func milliseconds(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }

// closedLoop returns a load whose connections wait for their replies. command is one of
// redis-benchmark's built-in tests, such as "get", or a command with its arguments. With
// pipelining, redis-benchmark is slower than embernode and would measure itself, so the generator
// replaces it for the tests that it knows.
func (b *bench) closedLoop(keys, pipeline int, command ...string) load.Load {
	if words := b.words(command); pipeline > 1 && len(words) > 1 && b.threads == 0 {
		return load.Generator{
			Command: load.NewCommand(words...), Numbers: keys, Connections: b.connections, Pipeline: pipeline, Duration: b.runLength(),
		}
	}
	return load.Benchmark{
		Command: command, Connections: b.connections, Pipeline: pipeline, ValueSize: b.valueSize, Keys: keys,
		Requests: b.requests, Threads: b.threads,
	}
}

// words expands a common redis-benchmark test into the command that it sends.
func (o *options) words(command []string) []string {
	if len(command) > 1 {
		return command
	}
	switch command[0] {
	case "set":
		return []string{"SET", "key:" + load.RandomNumber, strings.Repeat("x", o.valueSize)}
	case "get":
		return []string{"GET", "key:" + load.RandomNumber}
	case "incr":
		return []string{"INCR", "counter:" + load.RandomNumber}
	}
	return command
}
