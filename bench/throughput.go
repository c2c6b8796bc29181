package main

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/ember-cluster/ember/bench/load"
	"github.com/ember-cluster/ember/bench/server"
)

// trial is one load with the name of its test.
type trial struct {
	test string
	load load.Load
}

// runTrials runs loads on servers with the same data.
func (b *bench) runTrials(ctx context.Context, filling server.Filling, trials ...trial) ([]row, error) {
	servers, err := b.start(ctx, filling)
	if err != nil {
		return nil, err
	}
	defer server.StopAll(servers)
	var rows []row
	for _, t := range trials {
		fmt.Fprintln(b.log, t.test)
		samples, err := interleave(ctx, servers, b.repeats, t.load.Run)
		if err != nil {
			return nil, err
		}
		rows = append(rows, sampleRows(t.test, samples)...)
	}
	return rows, nil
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
func (b *bench) words(command []string) []string {
	if len(command) > 1 {
		return command
	}
	switch command[0] {
	case "set":
		return []string{"SET", "key:" + load.RandomNumber, strings.Repeat("x", b.valueSize)}
	case "get":
		return []string{"GET", "key:" + load.RandomNumber}
	case "incr":
		return []string{"INCR", "counter:" + load.RandomNumber}
	}
	return command
}

func (b *bench) pipelines(ctx context.Context) ([]row, error) {
	var trials []trial
	for _, test := range b.tests {
		for _, pipeline := range b.options.pipelines {
			name := fmt.Sprintf("%s P=%d", strings.ToUpper(test), pipeline)
			trials = append(trials, trial{name, b.closedLoop(b.keys, pipeline, test)})
		}
	}
	return b.runTrials(ctx, server.Strings(b.keys, b.valueSize, 0), trials...)
}

// The cached suite uses --keys/cachedKeysDivisor keys, which fit in the CPU caches.
const cachedKeysDivisor = 100

func (b *bench) cached(ctx context.Context) ([]row, error) {
	keys := b.keys / cachedKeysDivisor
	return b.runTrials(ctx, server.Strings(keys, b.valueSize, 0),
		trial{"GET P=16, few keys", b.closedLoop(keys, 16, "get")},
		trial{"GET P=64, few keys", b.closedLoop(keys, 64, "get")})
}

// rateLimiter is a typical rate limiting script: it takes points from a budget that is renewed
// periodically.
const rateLimiter = `
redis.call('SET', KEYS[1], 0, 'EX', ARGV[2], 'NX')
local used = redis.call('INCRBY', KEYS[1], ARGV[1])
local left = redis.call('PTTL', KEYS[1])
if used > tonumber(ARGV[3]) then return {0, left} end
return {tonumber(ARGV[3]) - used, left}`

// common starts fresh servers for each dataset, because the commands need different keys.
func (b *bench) common(ctx context.Context) ([]row, error) {
	const pipeline = 16
	groups := server.Groups(b.keys, b.valueSize)
	tests := []struct {
		filling server.Filling
		trials  []trial
	}{
		{server.Counters(b.keys), []trial{{"INCR P=16", b.closedLoop(b.keys, pipeline, "incr")}}},
		{server.Strings(b.keys, b.valueSize, 0), []trial{
			{"EXPIRE P=16", b.closedLoop(b.keys, pipeline, "EXPIRE", "key:"+load.RandomNumber, "1000000")}}},
		{groups, []trial{
			{"MGET of 10 P=16", b.onGroups(pipeline, "MGET", "")},
			{"MSET of 10 P=16", b.onGroups(pipeline, "MSET", strings.Repeat("y", b.valueSize))}}},
		{server.Counters(b.keys), []trial{
			{"EVAL of a rate limiter P=16", b.closedLoop(b.keys, pipeline, "EVAL", rateLimiter, "1", "limit:"+load.RandomNumber, "1", "60", "100")}}},
	}
	var rows []row
	for _, t := range tests {
		more, err := b.runTrials(ctx, t.filling, t.trials...)
		if err != nil {
			return nil, err
		}
		rows = append(rows, more...)
	}
	return rows, nil
}

// onGroups returns a load of one command on all keys of a group from server.Groups, each followed
// by value unless that is empty. It needs the generator, because redis-benchmark cannot use the
// same random number in all keys of a command, so they would not share a slot.
func (b *bench) onGroups(pipeline int, name, value string) load.Generator {
	arguments := []string{name}
	for key := range server.GroupSize {
		arguments = append(arguments, fmt.Sprintf("{%s}:%d", load.RandomNumber, key))
		if value != "" {
			arguments = append(arguments, value)
		}
	}
	return load.Generator{
		Command: load.NewCommand(arguments...), Numbers: b.keys / server.GroupSize,
		Connections: b.connections, Pipeline: pipeline, Duration: b.runLength(),
	}
}
