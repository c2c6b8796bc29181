package client

import (
	"github.com/ember-cluster/ember/core/redirect"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/transport"
)

// Style is what a client learns from a redirect. Every style follows redirects, and sends ASKING
// after an ASK.
type Style uint8

const (
	StyleGoRedis  Style = iota // keeps a slot map, which it corrects and reloads on MOVED
	StyleRedisCLI              // like redis-cli -c: stays at the node of the last MOVED or ASK
	StyleNaive                 // learns nothing: every command goes to the same node first
)

// StyleNames has the name of each style in a saved run.
var StyleNames = []string{StyleGoRedis: "go-redis", StyleRedisCLI: "redis-cli", StyleNaive: "naive"}

// keepsMap reports whether the client routes by a slot map.
func (c *client) keepsMap() bool { return c.style == StyleGoRedis }

// homeNode returns where a client without a slot map sends commands.
func (c *client) homeNode() transport.Address {
	if !c.home.IsValid() || c.group.unhealedAddress(c.home) {
		c.home = c.randomMember()
	}
	return c.home
}

// leaveHome makes the client choose a new home if address is its current one.
func (c *client) leaveHome(address transport.Address) {
	if c.home == address {
		c.home = transport.Address{}
	}
}

// applyRedirect updates the client's routing according to its style.
func (c *client) applyRedirect(to redirect.Redirect, address transport.Address) {
	switch {
	case c.style == StyleRedisCLI:
		c.home = address
	case c.keepsMap() && to.Kind == redirect.KindMoved:
		c.cache.set(slots.Slot(to.Slot), address)
		c.refresh(address)
	}
}
