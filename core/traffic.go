package core

import (
	"fmt"
	"time"
)

// rates remember what was counted at some instants of the last seconds, for what INFO calls instantaneous. There is no timer for it: the
// first Step behind an interval takes a sample before it does anything else.
//
//	 ├─ rateInterval ─┤                     nothing happens                          now
//	─┬────────────────┬──────────────────────────────────────────────┬──────────┬─────┤
//	sample         sample                                         sample     sample
//	                     └─ all of this has what the next sample says ┘
type rates struct {
	samples [rateSamples]rateSample
	// latest is the index of the latest sample, nextSample when there may be another.
	latest     int
	nextSample time.Duration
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

// sample records the current counters.
func (n *Node) takeSample() {
	n.latest = (n.latest + 1) % rateSamples
	n.samples[n.latest] = n.presentSample()
	n.nextSample = n.at.Now + rateInterval
}

func (n *Node) presentSample() rateSample {
	c := &n.counters
	return rateSample{at: n.at.Now, commands: c.Commands, input: c.InputBytes, output: c.OutputBytes}
}

// sinceWindow returns what was counted within the last rateWindow.
func (n *Node) sinceWindow() rateSample {
	begin, now := n.at.Now-rateWindow, n.presentSample()
	then := now
	for back := range rateSamples { // newest first
		s := &n.samples[(n.latest+rateSamples-back)%rateSamples]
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

// countInput counts one read from a client.
func (n *Node) received(c *client, bytes int) {
	n.counters.Inputs++
	n.counters.InputBytes += uint64(bytes)
	c.session.Received += uint64(bytes)
}
