package cluster

import (
	"github.com/ember-cluster/ember/core/redirect"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/transport"
)

// Style is what a client learns from a redirect. All follow it, and send ASKING ahead behind an ASK.
type Style uint8

const (
	StyleGoRedis  Style = iota // keeps a map of the slots, which MOVED corrects and has it fetch anew
	StyleRedisCLI              // as redis-cli -c: has no map, and stays at the node to which it was sent last, also by ASK
	StyleNaive                 // learns nothing: each command begins at the same node
)

var styleNames = []string{StyleGoRedis: "go-redis", StyleRedisCLI: "redis-cli", StyleNaive: "naive"}

// keepsMap reports whether the client goes by a map of the slots.
func (c *client) keepsMap() bool { return c.style == StyleGoRedis }

// homeNode returns where a client without a map sends its commands.
func (c *client) homeNode() transport.Address {
	if !c.home.IsValid() || c.cluster.givenUp(c.home) {
		c.home = c.anyone()
	}
	return c.home
}

// leaveHome has a client without a map try another node next, if this one is its own.
func (c *client) leaveHome(address transport.Address) {
	if c.home == address {
		c.home = transport.Address{}
	}
}

// learn takes from a redirect what the client's style does.
func (c *client) learn(to redirect.Redirect, address transport.Address) {
	switch {
	case c.style == StyleRedisCLI:
		c.home = address
	case c.keepsMap() && to.Kind == redirect.KindMoved:
		c.cache.set(slots.Slot(to.Slot), address)
		c.refresh(address)
	}
}
