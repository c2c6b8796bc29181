package transporttest

import "github.com/ember-cluster/ember/transport"

// A Harness is a lossless network that exists for one test.
type Harness interface {
	// NewBus attaches a bus with a new address that reports to receiver. Within one harness, calls
	// to receivers and to Run's conditions never overlap.
	NewBus(receiver transport.Receiver) transport.Bus
	// Run runs the network until the condition holds. It fails the test if it can tell that the
	// condition never will.
	Run(until func() bool)
	// Unreachable returns an address at which no bus listens and streams are refused.
	Unreachable() transport.Address
}
