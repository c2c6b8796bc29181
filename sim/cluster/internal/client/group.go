package client

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/aim"
	"github.com/ember-cluster/ember/sim/cluster/internal/env"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/report"
	"github.com/ember-cluster/ember/sim/cluster/internal/workload"
)

// Config describes one client, as cluster.ClientConfig does.
type Config struct {
	Number      int
	Depth       int
	Cache       CacheStart
	Style       Style
	Timeout     time.Duration
	PrimaryPort bool
	Notices     bool
	Zone        int
	Policy      Policy
}

// Settings apply to all clients. They are as in cluster.Config, and the zero value is valid.
type Settings struct {
	// These are shares, in parts per million.
	Hesitations, Heirs, Askers                      int
	Scripts, Functions, UndeclaredKeys, SiblingKeys int
	Settle                                          time.Duration
	// DataLogs is set if the nodes can have data logs, so that faults may stop owners of slots.
	DataLogs bool
	// SideTasks has the side tasks that inputs may name.
	SideTasks Parsers
}

// Group is the clients of a run.
type Group struct {
	History *History

	env      *env.Env
	aims     *aim.List
	settings Settings
	configs  []Config
	// operatorsDone reports whether the world is healed and all operators have finished.
	operatorsDone func() bool
	// clients has nil for a client that has not started.
	clients []*client
	// unblocks are the CLIENT UNBLOCK commands sent so far.
	unblocks []*unblock
	// calledFunction is set once a client has called a function that its node had.
	calledFunction bool
	// finalReads has the commands of the final reads, whose operations begin at the ID firstFinal.
	finalReads map[string]bool
	firstFinal int
}

// NewGroup adds the clients' hosts to the world. The function operatorsDone reports whether the
// world is healed and all operators have finished.
func NewGroup(e *env.Env, aims *aim.List, settings Settings, configs []Config, operatorsDone func() bool) *Group {
	g := &Group{
		History: &History{byClient: map[int][]*Operation{}, slots: map[string]slots.Slot{}},
		env:     e, aims: aims, settings: settings, configs: configs, operatorsDone: operatorsDone, clients: make([]*client, len(configs)),
	}
	for i, config := range configs {
		boot := func(h *sim.Host) sim.Process { return g.boot(i, h) }
		address := netip.AddrFrom4([4]byte{10, 0, 1 + 8*byte(config.Number/256), byte(config.Number)})
		e.World.AddHost(workload.ClientName(config.Number), report.Program(boot), sim.HostOptions{Address: address})
	}
	return g
}

func (g *Group) boot(index int, h *sim.Host) *client {
	config := g.configs[index]
	c := &client{
		group: g, env: g.env, history: g.History, number: config.Number, host: h, random: h.Moments("client"), bus: h.Listen(1),
		depth: config.Depth, style: config.Style, timeout: cmp.Or(config.Timeout, ReplyTimeout),
		primaryPort: config.PrimaryPort && g.env.Standalone(), policy: config.Policy,
		notices: config.Notices,
	}
	c.cache.fill(config.Cache, g.env.Initial, g.env.InitialMembers)
	c.useTCPIfPatient()
	g.clients[index] = c
	return c
}

// Idle reports whether all clients have started, and have nothing left to do.
func (g *Group) Idle() bool {
	return !slices.ContainsFunc(g.clients, func(c *client) bool { return c == nil || !c.idle() })
}

// Unfinished returns a sentence for each client that still has work.
func (g *Group) Unfinished() (all []string) {
	for _, c := range g.clients {
		if c != nil && !c.idle() {
			all = append(all, fmt.Sprintf("%s has %d unfinished operations", c.host.Name(), c.inFlight+c.background+len(c.queue)))
		}
	}
	return all
}

// Redirects returns how many redirects of each kind the clients have followed.
func (g *Group) Redirects() (moved, asked int) { return g.History.moved, g.History.asked }

// Facts returns the history as it stands, for the checks.
func (g *Group) Facts() facts.History {
	all := facts.History{Operations: make([]facts.Operation, len(g.History.Operations))}
	for i, op := range g.History.Operations {
		all.Operations[i] = op.facts(g.env.Facts.Drift)
	}
	for _, side := range g.History.sideTasks {
		side.Record(&all)
	}
	return all
}

// Features returns the names of what the composed operations have produced; see cluster.Features.
func (g *Group) Features() (names []string) {
	for _, op := range g.History.Operations {
		if op.composed != nil && op.Outcome == Answered {
			names = append(names, op.composed.Features(op.composed.Results)...)
		}
	}
	return names
}

// Dump writes a client's outstanding tasks and its slot map. It returns false if no client has
// started on the host.
func (g *Group) Dump(b *strings.Builder, host string) bool {
	for _, c := range g.clients {
		if c != nil && c.host.Name() == host {
			c.dump(b)
			return true
		}
	}
	return false
}
