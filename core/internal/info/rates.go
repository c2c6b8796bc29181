package info

import (
	"fmt"
	"time"

	"github.com/ember-cluster/ember/core/internal/env"
	"github.com/ember-cluster/ember/core/step"
)

// Rates owns recent samples of the counters, for the instantaneous rates in INFO. It needs no
// timer, because the first step after an interval takes a sample before it counts anything.
//
//	 ├─ rateInterval ─┤                  no steps                   now
//	─┬────────────────┬──────────────────────────────┬────────┬──────┤
//	sample          sample                         sample   sample
//	                     └─ the counts here are those of the next sample
type Rates struct {
	samples [rateSamples]rateSample
	// latest is the index of the latest sample.
	latest int
	// Next is the earliest time of the next sample.
	Next time.Duration

	at       *step.Current
	counters *env.Counters
}

// rateSample holds the counters at one instant.
type rateSample struct {
	at                      time.Duration
	commands, input, output uint64
}

const (
	rateInterval = 100 * time.Millisecond
	rateSamples  = 17
	// rateWindow is the period over which a rate is averaged, as in Redis.
	rateWindow = (rateSamples - 1) * rateInterval
)

// Sample records the current counters.
func (r *Rates) Sample() {
	r.latest = (r.latest + 1) % rateSamples
	r.samples[r.latest] = r.current()
	r.Next = r.at.Now + rateInterval
}

func (r *Rates) current() rateSample {
	c := r.counters
	return rateSample{at: r.at.Now, commands: c.Commands, input: c.InputBytes, output: c.OutputBytes}
}

// recent returns what was counted within the last rateWindow.
func (r *Rates) recent() rateSample {
	begin, now := r.at.Now-rateWindow, r.current()
	then := now
	for back := range rateSamples { // newest first
		s := &r.samples[(r.latest+rateSamples-back)%rateSamples]
		if s.at < begin-rateInterval {
			break // later steps sample again, so the next sample has the counts at begin
		}
		then = *s
		if s.at <= begin {
			break
		}
	}
	return rateSample{commands: now.commands - then.commands, input: now.input - then.input, output: now.output - then.output}
}

// perSecond converts a count over rateWindow into a rate.
func perSecond(count uint64) uint64 { return count * 1000 / uint64(rateWindow/time.Millisecond) }

// kilobytes formats a byte rate as Redis does: in KiB with two decimals.
func kilobytes(bytes uint64) string {
	hundredths := perSecond(bytes) * 100 / 1024
	return fmt.Sprintf("%d.%02d", hundredths/100, hundredths%100)
}
