package step

import "github.com/ember-cluster/ember/core/step/marks"

// Current is the step in progress: its time and its effects. All components of a node share one.
type Current struct {
	Clock
	// Effects holds the step's effects so far, in the order in which the driver executes them.
	Effects []Effect
	// arena holds the bytes that the driver borrows until the next step.
	arena []byte
	rateLimiter
	// Scale makes size thresholds small in a simulation.
	Scale marks.Scale
}

// MaxArena is the largest buffer, in bytes, that is kept from one step to the next, so that one
// huge reply does not pin its memory forever.
const MaxArena = 4 << 20

// Begin starts a step and invalidates the bytes borrowed in the previous one. It drops an arena
// that has outgrown MaxArena.
func (c *Current) Begin(at Clock) {
	c.Clock = at
	clear(c.Effects) // so that their bytes can be collected
	c.Effects = c.Effects[:0]
	c.arena = c.arena[:0]
	if !c.Reuses() {
		c.arena = nil
	}
}

// Emit adds an effect.
func (c *Current) Emit(effect Effect) { c.Effects = append(c.Effects, effect) }

// CopyToArena returns a copy of bytes for use in an effect. The copy is valid until the next step.
//
// Growing the arena does not invalidate earlier results, because the old memory is never written
// again.
func (c *Current) CopyToArena(bytes []byte) []byte {
	start := len(c.arena)
	c.arena = append(c.arena, bytes...)
	return c.arena[start:len(c.arena):len(c.arena)]
}

// AppendToArena is like CopyToArena, for the bytes that appendTo appends.
func (c *Current) AppendToArena(appendTo func(dst []byte) []byte) []byte {
	start := len(c.arena)
	c.arena = appendTo(c.arena)
	return c.arena[start:len(c.arena):len(c.arena)]
}

// Reuses reports whether the next step overwrites the arena's latest result. If not, the result
// stays valid, and its effect may set Kept.
func (c *Current) Reuses() bool { return cap(c.arena) <= c.Scale.Of(MaxArena) }
