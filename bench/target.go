package main

import (
	"fmt"
	"strings"
)

// figure names a measured quantity.
type figure string

const (
	rate              figure = "requests/s"
	processor         figure = "server CPU µs/request"
	p50               figure = "p50 ms"
	p99               figure = "p99 ms"
	residentPerKey    figure = "resident bytes/key"
	collectorCycles   figure = "garbage collections"
	collectorCPUShare figure = "garbage collection, % of CPU"
	longestPause      figure = "longest pause ms"
	rateShare         figure = "requests/s, share"
	p99Share          figure = "p99, share"
	processorShare    figure = "server CPU, share"
	primaryShare      figure = "primary's CPU, share"
	roundTrip         figure = "p50 µs"
	memoryShare       figure = "memory, share"
	startTime         figure = "seconds"
	moveRate          figure = "keys/s"
	longestWait       figure = "longest wait ms"
	longestIdleWait   figure = "longest wait ms, nothing moves"
	longestTrip       figure = "longest round trip ms"
	freezeTime        figure = "freeze of a move ms"
	fullSyncRate      figure = "MB/s"
	errorReplies      figure = "error replies"
	peakDisk          figure = "peak disk MB"
	peakDiskShare     figure = "peak disk, times the data"
	peakMemory        figure = "peak memory MB"
	refusedWrites     figure = "refused writes"
	loadTime          figure = "seconds until loaded"
	loadProcessor     figure = "CPU seconds until loaded"
	inSyncTime        figure = "seconds until in sync"
	fullSyncs         figure = "full syncs"
)

// format formats a value with a precision that suits the figure.
func (f figure) format(v float64) string {
	switch f {
	case rate, residentPerKey, collectorCycles, moveRate, errorReplies, peakDisk, peakMemory, refusedWrites, fullSyncs:
		return thousands(int64(v + 0.5))
	case longestPause:
		return fmt.Sprintf("%.3f", v)
	}
	return fmt.Sprintf("%.2f", v)
}

// target is a limit on a value, or on its ratio to the baseline. Reports call it a bar.
type target struct {
	// Absolute is set if the limit applies to the value rather than the ratio.
	Absolute bool `json:"absolute,omitempty"`
	// AtLeast is set if higher is better.
	AtLeast bool    `json:"at_least"`
	Limit   float64 `json:"limit"`
}

func atLeast(ratio float64) target { return target{AtLeast: true, Limit: ratio} }
func atMost(ratio float64) target  { return target{Limit: ratio} }
func below(value float64) target   { return target{Absolute: true, Limit: value} }
func above(value float64) target   { return target{Absolute: true, AtLeast: true, Limit: value} }

func (b target) isMetBy(v value) bool {
	measured := v.Ratio
	if b.Absolute {
		measured = v.Median
	}
	if b.AtLeast {
		return measured >= b.Limit
	}
	return measured <= b.Limit
}

func (b target) String() string {
	sign := "≤"
	if b.AtLeast {
		sign = "≥"
	}
	if b.Absolute {
		return fmt.Sprintf("%s %g", sign, b.Limit)
	}
	return fmt.Sprintf("%s %.2f×", sign, b.Limit)
}

// targets holds embernode's targets, by test and figure.
var targets = map[string]map[figure]target{
	"SET P=1":  {rate: atLeast(0.95), processor: atMost(0.9), p99: atMost(0.8)},
	"GET P=1":  {rate: atLeast(0.95), processor: atMost(0.9), p99: atMost(0.8)},
	"SET P=16": {rate: atLeast(3), processor: atMost(0.33)},
	"GET P=16": {rate: atLeast(3), processor: atMost(0.33)},
	"SET P=64": {rate: atLeast(5), processor: atMost(0.2)},
	"GET P=64": {rate: atLeast(5), processor: atMost(0.2)},

	"GET P=16, few keys": {rate: atLeast(1.25)},
	"GET P=64, few keys": {rate: atLeast(2)},

	"INCR P=16":       {rate: atLeast(2)},
	"MGET of 10 P=16": {rate: atLeast(2)},
	"MSET of 10 P=16": {rate: atLeast(2)},
	"EXPIRE P=16":     {rate: atLeast(2)},

	"EVAL of a rate limiter P=16": {rate: atLeast(0.7)},

	testEverySecond: {rate: atLeast(1.8)},
	testLogged:      {rateShare: above(0.85)},
	testAlways:      {rate: atLeast(1)},
	testRewriting:   {rateShare: above(0.85), p99Share: below(2), memoryShare: below(1.1)},
	testStart:       {startTime: atMost(1)},
	testStartAfter:  {startTime: atMost(1)},

	testMoveAtomic: {moveRate: atLeast(10)},
	testMoveByKeys: {moveRate: atLeast(2)},
	testMoveLoaded: {rateShare: above(0.8), p99Share: below(2), longestWait: below(10), errorReplies: below(0)},
	testMoveLarge:  {rateShare: above(0.8), p99Share: below(2), longestWait: below(10), errorReplies: below(0)},

	testReplicatedPipelined: {rate: atLeast(1)},
	testReplicatedSingle:    {p99: atMost(2)},
	testFullSync:            {fullSyncRate: above(200)},
	testFullSyncLoaded:      {rateShare: above(0.8), longestWait: below(5), errorReplies: below(0)},
	testFailover:            {startTime: below(2.5)},

	testSoakWrites:     {refusedWrites: below(0)},
	testReplicaRestart: {loadTime: atMost(1), fullSyncs: below(0)},
	testPrimaryRestart: {loadTime: atMost(1), fullSyncs: below(0)},
}

// figureTargets apply to every test that has no target of its own for the figure.
var figureTargets = map[figure]target{
	residentPerKey:    atMost(0.8),
	collectorCPUShare: below(3),
	longestPause:      below(1),
	rateShare:         atLeast(1),
}

func targetOf(test string, f figure) *target {
	b, ok := targets[test][f]
	if !ok && f == rate && isCollectionTest(test) {
		b, ok = atLeast(1.5), true
	}
	if (f == p50 || f == p99) && strings.HasSuffix(test, offeredSuffix) {
		b, ok = atMost(1), true
	}
	if !ok {
		b, ok = figureTargets[f]
	}
	if !ok {
		return nil
	}
	return &b
}
