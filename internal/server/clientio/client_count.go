package clientio

import (
	"cmp"
	"math"
	"sync/atomic"
)

// clientCount counts a driver's connections toward maxclients. Any goroutine may use it.
type clientCount struct {
	// limit is Options.MaxClients, and socketLimit is Options.MaxSockets.
	limit, socketLimit atomic.Int64
	// relayed counts the sockets that the relay has. They count only toward socketLimit.
	relayed atomic.Int64
	// open counts the sockets, including those in a TLS handshake and those being closed.
	open     atomic.Int64
	rejected atomic.Uint64
}

// excessHandshakes is how many TLS handshakes may run beyond maxclients, because a client can read
// why it is refused only after its handshake. They fit into the files that a node reserves.
const excessHandshakes = 16

// setLimits applies the limits of the options.
func (c *clientCount) setLimits(options *Options) {
	c.limit.Store(int64(options.MaxClients))
	c.socketLimit.Store(cmp.Or(options.MaxSockets, math.MaxInt64))
}

// freeSockets returns how many more sockets the open file limit allows. It may be negative.
func (c *clientCount) freeSockets() int64 {
	return c.socketLimit.Load() - c.open.Load() - c.relayed.Load()
}

// countClient counts a new client, or returns the error reply that refuses it.
func (c *clientCount) countClient(options *Options, from *Origin) (refusal string) {
	refusal = options.refusal(from, int(c.open.Load()))
	if refusal == "" && !from.Trusted && c.freeSockets() <= 0 {
		refusal = tooManyClients
	}
	switch refusal {
	case "":
		c.open.Add(from.weight())
	case tooManyClients:
		c.rejected.Add(1)
	}
	return refusal
}

// uncountClient undoes countClient.
func (c *clientCount) uncountClient(from *Origin) { c.open.Add(-from.weight()) }

// BeginHandshake implements Driver.
func (c *clientCount) BeginHandshake() bool {
	if c.open.Load() >= c.limit.Load()+excessHandshakes || c.freeSockets() <= -excessHandshakes {
		c.rejected.Add(1)
		return false
	}
	c.open.Add(1)
	return true
}

// EndHandshake implements Driver.
func (c *clientCount) EndHandshake() { c.open.Add(-1) }

// BeginRelay implements Driver.
func (c *clientCount) BeginRelay() bool {
	if c.freeSockets() <= 0 {
		c.rejected.Add(1)
		return false
	}
	c.relayed.Add(1)
	return true
}

// EndRelay implements Driver.
func (c *clientCount) EndRelay() { c.relayed.Add(-1) }

// Rejected implements Driver.
func (c *clientCount) Rejected() uint64 { return c.rejected.Load() }

// OpenSockets implements Driver.
func (c *clientCount) OpenSockets() int { return int(c.open.Load()) }
