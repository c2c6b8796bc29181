package engine

import (
	"crypto/rand"
	"fmt"
	"time"

	"github.com/ember-cluster/ember/internal/seal"
	"github.com/ember-cluster/ember/transport"
	"github.com/ember-cluster/ember/transport/udp"
)

// sealedBus returns a function that opens an encrypted bus.
func sealedBus(secret string) (func(transport.Address, transport.Receiver) (transport.Bus, error), error) {
	ring, err := seal.ParseRing(secret)
	if err != nil {
		return nil, fmt.Errorf("member: Secret: %w", err)
	}
	options := seal.Options{
		Ring:   ring,
		Random: func(b []byte) { _, _ = rand.Read(b) }, // never fails
		After: func(d time.Duration, call func()) func() {
			timer := time.AfterFunc(d, call)
			return func() { timer.Stop() }
		},
	}
	return func(at transport.Address, receiver transport.Receiver) (transport.Bus, error) {
		return seal.Listen(receiver, options, func(r transport.Receiver) (transport.Bus, error) { return udp.Listen(at, r, udp.Options{}) })
	}, nil
}
