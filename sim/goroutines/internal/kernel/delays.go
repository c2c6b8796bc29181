//go:build linux && (amd64 || arm64)

package kernel

import (
	"fmt"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/sim/goroutines/internal/caller"
	"github.com/ember-cluster/ember/sim/goroutines/internal/stacks"
)

var noChances caller.Chances

// preemption is the chance of yielding under PointPreempt, in parts per million.
const preemption = random.Million / 4

// A delayRange is a range of delays, in which each doubling is equally likely, because the race
// that a delay opens may need a microsecond or a timeout.
type delayRange struct {
	shortest  time.Duration
	doublings int
}

var (
	slowDelays  = delayRange{16 * time.Microsecond, 9} // up to 8 ms
	pauseDelays = delayRange{8 * time.Millisecond, 8}  // up to 2 s
)

// drawChances decides how the goroutines are disturbed during the next step.
func (p *process) drawChances() (c caller.Chances) {
	if p.host.Point(PointPreempt) {
		c.Preempt, c.Yield = preemption, preemption
	}
	switch {
	case p.host.Point(PointPause):
		p.delays = pauseDelays
	case p.host.Point(PointSlow):
		p.delays = slowDelays
	default:
		return c
	}
	// A high chance would stop a goroutine before it reached its later scheduling points, and a low
	// one would miss a goroutine that has few.
	c.Delay = random.Million / 2 >> p.delayDraws().IntN(4)
	return c
}

func (p *process) delayDraws() *random.Stream { return p.delayMoments.At(p.host.World().Now()) }

// delay returns how long a goroutine sleeps at the scheduling point that it has reached.
func (p *process) delay(goroutine uint64) time.Duration {
	draws := p.delayDraws()
	least := p.delays.shortest << draws.IntN(p.delays.doublings)
	d := draws.Duration(least, 2*least).Round(time.Microsecond)
	if p.host.Tracing() {
		p.note(NoteDelay, d, fmt.Sprintf("%s is delayed for %v at %s", stacks.GoroutineName(goroutine), d, p.callSite()))
	}
	return d
}
