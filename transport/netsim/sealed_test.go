package netsim

import (
	"testing"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/internal/seal"
	"github.com/ember-cluster/ember/transport"
	"github.com/ember-cluster/ember/transport/internal/transporttest"
)

// sealedHarness wraps each bus in a sealed one.
type sealedHarness struct {
	*harness
	ring *seal.Ring
	// modes are assigned to the buses in rotation.
	modes []seal.Mode
}

func (h sealedHarness) NewBus(r transport.Receiver) transport.Bus {
	stream := random.Derive(uint64(h.attached), "seal")
	fill := func(b []byte) {
		for i := range b {
			b[i] = byte(stream.Uint64())
		}
	}
	bus, err := seal.Listen(r, seal.Options{Ring: h.ring, Random: fill, Mode: h.modes[h.attached%len(h.modes)]}, func(inner transport.Receiver) (transport.Bus, error) {
		return h.harness.NewBus(inner), nil
	})
	if err != nil {
		h.t.Fatal(err)
	}
	return bus
}

// The contract also holds for a sealed bus, on good and poor links.
func TestSealedContract(t *testing.T) {
	ring, err := seal.ParseRing("0123456789abcdef")
	if err != nil {
		t.Fatal(err)
	}
	for _, modes := range [][]seal.Mode{{seal.Require}, {seal.Prefer, seal.Require}} {
		for seed := range uint64(3) {
			transporttest.Run(t, func(t *testing.T) transporttest.Harness {
				w := newWorld(t, seed)
				if seed > 0 {
					poorLinks(w)
				}
				return sealedHarness{&harness{world: w}, ring, modes}
			})
		}
	}
}
