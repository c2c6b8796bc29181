package clientio

import "sync/atomic"

// clientCount counts a driver's connections toward maxclients. Any goroutine may use it.
type clientCount struct {
	// limit is Options.MaxClients.
	limit atomic.Int64
	// open counts the sockets, including those in a TLS handshake and those being closed.
	open     atomic.Int64
	rejected atomic.Uint64
}

// excessHandshakes is how many TLS handshakes may run beyond maxclients, because a client can read
// why it is refused only after its handshake. They fit into the files that a node reserves.
const excessHandshakes = 32

// countClient counts a new client, or returns the error reply that refuses it.
func (c *clientCount) countClient(options *Options, from *Origin) (refusal string) {
	switch refusal = options.refusal(from, int(c.open.Load())); refusal {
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
	if c.open.Load() >= c.limit.Load()+excessHandshakes {
		c.rejected.Add(1)
		return false
	}
	c.open.Add(1)
	return true
}

// EndHandshake implements Driver.
func (c *clientCount) EndHandshake() { c.open.Add(-1) }

// Rejected implements Driver.
func (c *clientCount) Rejected() uint64 { return c.rejected.Load() }

// OpenSockets implements Driver.
func (c *clientCount) OpenSockets() int { return int(c.open.Load()) }
