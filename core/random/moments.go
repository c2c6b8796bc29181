package random

import "time"

// Moments gives every instant of virtual time its own stream. The numbers drawn at an instant
// depend only on the seed, the name and the instant, not on how many were drawn earlier. Removing
// an event from a simulation therefore does not change the draws of events at other times.
type Moments struct {
	seed   uint64
	at     time.Duration
	stream Stream
}

// DeriveMoments returns the Moments for a seed and a name.
func DeriveMoments(seed uint64, name string) *Moments {
	return &Moments{seed: derive(seed, name), at: -1}
}

// At returns the stream of an instant, which must not be negative. Consecutive calls with the same
// instant continue the same stream. A call with a different instant in between restarts it.
func (m *Moments) At(now time.Duration) *Stream {
	if now != m.at {
		m.at = now
		instant := uint64(now)
		m.stream.restart(m.seed ^ splitMix(&instant))
	}
	return &m.stream
}
