package embertest

import (
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/sim"
)

// chaos draws the faults of Sim.Chaos. Some strike at random times. The others are aimed at a reply
// to the application, because most of its bugs need a fault during a command or between two, and a
// random time rarely hits that.
type chaos struct {
	random *random.Stream
	// until is the time by which all faults have ended.
	until time.Duration
	// aimed has the kinds of aimed fault that this seed enables.
	aimed []aimedFault
	// every is the mean time between two aimed faults.
	every time.Duration
	// The next aimed fault strikes after skip more replies from the time next on. Without skip, it
	// would favour the first command after a pause.
	next time.Duration
	skip int
}

type aimedFault uint8

const (
	loseReply   aimedFault = iota
	stallClient            // the client gets the reply, and its next command is late
	isolateNode            // the node that has replied is cut off from the other nodes
	aimedFaults
)

// A fault lasts from shortestFault to longestFault, which spans a failover and common timeouts.
const (
	shortestFault = 200 * time.Millisecond
	longestFault  = 5 * time.Second
)

// begin schedules the timed faults and arms the aimed ones.
func (c *chaos) begin(w *world, d time.Duration) error {
	*c = chaos{random: w.Random("embertest/chaos"), until: w.Now() + d}
	for len(c.aimed) == 0 {
		for kind := range aimedFaults {
			if c.random.Chance(random.Million/2) && (kind != isolateNode || len(w.nodes) > 1) {
				c.aimed = append(c.aimed, kind)
			}
		}
	}
	c.every = min(d/2, time.Second<<c.random.IntN(3))
	c.aim(w.Now())

	var mix sim.FaultMix
	for _, kind := range []sim.FaultKind{sim.FaultKill, sim.FaultCrash, sim.FaultPause, sim.FaultPartition, sim.FaultClog, sim.FaultReset} {
		mix = append(mix, sim.FaultClass{Kind: kind, On: random.Million / 3, Every: 10 * time.Second, Shortest: shortestFault, Longest: longestFault})
	}
	targets := sim.FaultTargets{Hosts: w.nodes, From: w.Now(), Until: c.until, Allow: sim.AtMostStopped(1)}
	for _, f := range mix.Draw(c.random.Uint64(), targets) {
		f.For = min(f.For, c.until-f.At)
		if err := w.inject(f); err != nil {
			return err
		}
	}
	return nil
}

func (c *chaos) aim(after time.Duration) {
	c.next, c.skip = after+c.random.Exponential(c.every), c.random.IntN(8)
}

// strike is called for each successful reply, before the application gets it. It starts an aimed
// fault if one is due, and reports whether the reply is lost.
func (c *chaos) strike(w *world, r *request) (lost bool) {
	now := w.Now()
	if now < c.next || now >= c.until {
		return false
	}
	if c.skip--; c.skip >= 0 {
		return false
	}
	length := min(c.random.Duration(shortestFault, longestFault), c.until-now)
	var err error
	switch c.aimed[c.random.IntN(len(c.aimed))] {
	case loseReply:
		lost, length = true, 0
	case stallClient:
		err = w.inject(sim.Fault{At: now, For: length, Kind: sim.FaultClog, Hosts: []string{r.host}})
	case isolateNode:
		err = w.isolate(r.node, length)
	}
	if err != nil {
		panic("embertest: Chaos drew an invalid fault: " + err.Error())
	}
	c.aim(now + length)
	return lost
}
