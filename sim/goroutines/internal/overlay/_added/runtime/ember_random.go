package runtime

import (
	"internal/runtime/atomic"
	_ "unsafe"
)

// A process has a random stream for each purpose, so that draws for one do not shift the others.
const (
	emberChoices = iota // of switches
	emberSelects
	emberTimers
	emberUsers // math/rand, crypto/rand and hash/maphash
	emberMaps
	emberOthers
	emberLots // of places
	emberStreams
)

// The streams are SplitMix64 generators.
const emberIncrement = 0x9e3779b97f4a7c15

//go:nosplit
func emberMix(x uint64) uint64 {
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

func emberSeed(streams *[emberStreams]uint64, seed uint64) {
	for i := range streams {
		streams[i] = emberMix(seed + uint64(i)*emberIncrement)
	}
}

//go:nosplit
func emberNext(state *uint64) uint64 {
	*state += emberIncrement
	return emberMix(*state)
}

//go:nosplit
func (p *emberProcess) draw(stream uint) uint64 {
	streams := &p.streams
	if gp := getg(); p.settings.GoroutineSeed != 0 && gp == gp.m.curg {
		streams = &gp.ember.streams
	}
	return emberNext(&streams[stream%emberStreams])
}

func emberRandn(stream uint, n uint32) uint32 {
	if p := emberOf(getg()); p != nil {
		emberNoteChoice()
		return uint32(p.draw(stream) % uint64(n))
	}
	return cheaprandn(n)
}

// Some libraries reach the following functions through go:linkname. The runtime's own calls go to
// the originals, which the overlay renames.

//go:nosplit
func cheaprand() uint32 {
	if EmberSimulated() {
		return uint32(getg().bubble.ember.draw(emberOthers))
	}
	return emberRealcheaprand()
}

//go:nosplit
func cheaprandn(n uint32) uint32 { return uint32(uint64(cheaprand()) * uint64(n) >> 32) }

//go:nosplit
func nanotime() int64 {
	if EmberSimulated() {
		return getg().bubble.now
	}
	return emberRealnanotime()
}

// emberSetupStream serves package initializers and the test's setup. It is the same in every run.
var emberSetupStream atomic.Uint64

//go:linkname emberUserRand
func emberUserRand() uint64 {
	switch {
	case EmberSimulated():
		emberNoteChoice()
		return getg().bubble.ember.draw(emberUsers)
	case emberWorker:
		return emberMix(emberSetupStream.Add(1) * emberIncrement)
	}
	return rand()
}

// emberTemporaries counts the temporary names of the test's setup.
var emberTemporaries atomic.Uint64

// EmberTemporaryName returns the number in the name of a temporary file.
func EmberTemporaryName() uint64 {
	if emberInSetup() {
		return emberTemporaries.Add(1)
	}
	return rand()
}

// EmberFill fills b from the seed and returns true, if the program is a worker.
func EmberFill(b []byte) bool {
	if !emberWorker {
		return false
	}
	for i := range b {
		b[i] = byte(emberUserRand())
	}
	return true
}

// emberMapRand decides where an iteration starts. Outside a child it changes no state, because the
// simulator uses more maps when it traces.
func emberMapRand() uint64 {
	switch p := emberOf(getg()); {
	case p == nil:
		return 0
	case emberChild != nil:
		return p.draw(emberMaps)
	default:
		return emberMix(p.streams[emberMaps] + p.turns)
	}
}
