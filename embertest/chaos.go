package embertest

import (
	"fmt"
	"slices"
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

	// done has what Chaos has done so far, with an aimed fault as an input of the machine whose
	// reply it has struck. If listed is not nil, Chaos takes its faults from there instead of
	// drawing them.
	done   sim.Plan
	listed *sim.Plan
	// struck is when the last aimed fault began.
	struck time.Duration
}

type aimedFault uint8

const (
	loseReply   aimedFault = iota
	stallClient            // the client gets the reply, and its next command is late
	isolateNode            // the node that has replied is cut off from the other nodes
	killClient             // the application is killed before it sees the reply
	aimedFaults
)

// aimedNames are the names of the aimed faults in a saved run.
var aimedNames = []string{loseReply: "lose-reply", stallClient: "stall", isolateNode: "isolate-node", killClient: "kill"}

// A fault lasts from shortestFault to longestFault, which spans a failover and common timeouts.
const (
	shortestFault = 200 * time.Millisecond
	longestFault  = 5 * time.Second
)

// begin schedules the timed faults and arms the aimed ones.
func (c *chaos) begin(w *world, d time.Duration) error {
	c.until = w.Now() + d
	var faults []sim.Fault
	if c.listed != nil {
		faults = c.takeListed()
	} else {
		faults = c.draw(w, d)
	}
	for _, f := range faults {
		f.At = max(f.At, w.Now())
		f.For = min(f.For, c.until-f.At)
		if f.For == 0 && !f.Kind.Instant() { // it would last until Heal
			f.For = c.until - f.At
		}
		if err := w.inject(f); err != nil {
			return err
		}
		c.done.Faults = append(c.done.Faults, f)
	}
	return nil
}

// takeListed removes and returns the listed faults that begin before the chaos ends.
func (c *chaos) takeListed() (due []sim.Fault) {
	var later []sim.Fault
	for _, f := range c.listed.Faults {
		if f.At < c.until {
			due = append(due, f)
		} else {
			later = append(later, f)
		}
	}
	c.listed.Faults = later
	return due
}

// draw chooses the aimed faults of this seed, and returns the timed ones.
func (c *chaos) draw(w *world, d time.Duration) []sim.Fault {
	c.random, c.aimed = w.Random("embertest/chaos"), nil
	for len(c.aimed) == 0 {
		for kind := range aimedFaults {
			if kind == killClient && len(w.crashable) == 0 {
				continue
			}
			if c.random.Chance(random.Million/2) && (kind != isolateNode || len(w.nodes) > 1) {
				c.aimed = append(c.aimed, kind)
			}
		}
	}
	c.every = min(d/2, time.Second<<c.random.IntN(3))
	c.aim(w.Now())

	targets := sim.FaultTargets{Hosts: w.nodes, From: w.Now(), Until: c.until, Allow: sim.AtMostStopped(1)}
	faults := mixOf(sim.FaultKill, sim.FaultCrash, sim.FaultPause, sim.FaultPartition, sim.FaultClog, sim.FaultReset).
		Draw(c.random.Uint64(), targets)
	if len(w.crashable) > 0 {
		targets.Hosts, targets.Allow = w.crashable, nil
		faults = append(faults, mixOf(sim.FaultKill, sim.FaultCrash, sim.FaultPause).Draw(c.random.Uint64(), targets)...)
	}
	return faults
}

func mixOf(kinds ...sim.FaultKind) (mix sim.FaultMix) {
	for _, kind := range kinds {
		mix = append(mix, sim.FaultClass{
			Kind: kind, On: random.Million / 3, Every: 10 * time.Second, Shortest: shortestFault, Longest: longestFault,
		})
	}
	return mix
}

// end cancels the faults that are still to come.
func (c *chaos) end(now time.Duration) {
	c.until = 0
	c.done.Faults = slices.DeleteFunc(c.done.Faults, func(f sim.Fault) bool { return f.At > now })
}

func (c *chaos) aim(after time.Duration) {
	c.next, c.skip = after+c.random.Exponential(c.every), c.random.IntN(8)
}

// strike is called for each successful reply, before the application gets it. It starts an aimed
// fault if one is due, and reports whether the reply is lost.
func (c *chaos) strike(w *world, r *request) (lost bool) {
	now := w.Now()
	if now >= c.until {
		return false
	}
	kind, length, due := c.due(now, r)
	impossible := kind == killClient && !slices.Contains(w.crashable, r.host) || kind == isolateNode && len(w.nodes) == 1
	if !due || impossible {
		return false
	}
	length = min(length, c.until-now)
	var err error
	switch kind {
	case loseReply:
		length = 0
	case stallClient:
		err = w.inject(sim.Fault{At: now, For: length, Kind: sim.FaultClog, Hosts: []string{r.host}})
	case isolateNode:
		err = w.isolate(r.node, length)
	case killClient:
		err = w.inject(sim.Fault{At: now, For: length, Kind: sim.FaultKill, Hosts: []string{r.host}})
	}
	if err != nil {
		panic("embertest: Chaos drew an invalid fault: " + err.Error())
	}
	c.struck = now
	c.done.Inputs = append(c.done.Inputs, sim.Input{At: now, Host: r.host, Args: []string{aimedNames[kind], length.String()}})
	if c.listed == nil {
		c.aim(now + length)
	}
	return kind == loseReply
}

// due returns the aimed fault for the reply to a request, if there is one.
func (c *chaos) due(now time.Duration, r *request) (kind aimedFault, length time.Duration, due bool) {
	if c.listed != nil {
		i := slices.IndexFunc(c.listed.Inputs, func(in sim.Input) bool { return in.At <= now && in.Host == r.host })
		if i < 0 {
			return 0, 0, false
		}
		kind, length, _ = parseAimed(c.listed.Inputs[i]) // list has checked it
		c.listed.Inputs = slices.Delete(c.listed.Inputs, i, i+1)
		return kind, length, true
	}
	if now < c.next {
		return 0, 0, false
	}
	if c.skip--; c.skip >= 0 {
		return 0, 0, false
	}
	length = c.random.Duration(shortestFault, longestFault)
	return c.aimed[c.random.IntN(len(c.aimed))], length, true
}

// list makes Chaos take its faults from a plan.
func (c *chaos) list(plan sim.Plan) error {
	for _, in := range plan.Inputs {
		if _, _, err := parseAimed(in); err != nil {
			return err
		}
	}
	c.listed = &sim.Plan{Faults: plan.Faults, Inputs: slices.Clone(plan.Inputs)}
	return nil
}

func parseAimed(in sim.Input) (aimedFault, time.Duration, error) {
	if len(in.Args) == 2 {
		kind := slices.Index(aimedNames, in.Args[0])
		length, err := time.ParseDuration(in.Args[1])
		if kind >= 0 && err == nil && (length > 0 || aimedFault(kind) == loseReply) {
			return aimedFault(kind), length, nil
		}
	}
	return 0, 0, fmt.Errorf("the input %q is not one of %v followed by a duration", in.Args, aimedNames)
}
