package cluster

import (
	"fmt"
	"slices"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/aim"
	"github.com/ember-cluster/ember/sim/cluster/internal/drill"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
)

// probes are the clients that measure a run's outages; see Config.ProbeInterval.
type probes struct {
	// all begins with the probe that no fault names. The checks judge the cluster by that one.
	all []*drill.Probe
	// ofClients are those that see the network as some client does.
	ofClients []*drill.Probe
}

// addProbes adds the probes' hosts to the world. In a strict run, the clients that the same network
// faults name share a probe, which these faults then strike too.
func (c *Cluster) addProbes() {
	interval, p := c.Config.ProbeInterval, &c.probes
	if interval == 0 {
		return
	}
	p.all = []*drill.Probe{drill.NewProbe(c.env, interval, 0)}
	if !c.Config.Strict || len(c.Config.Clients) == 0 {
		p.ofClients = p.all
		return
	}
	c.env.Probes = map[string]string{}
	faults, seen := networkFaultsByHost(c.facts.Plan), map[string]bool{}
	for _, client := range c.Config.ClientNames() {
		view := fmt.Sprint(faults[client])
		if seen[view] {
			continue
		}
		seen[view] = true
		probe := p.all[0]
		if len(faults[client]) > 0 {
			probe = drill.NewProbe(c.env, interval, len(p.all))
			p.all = append(p.all, probe)
			c.env.Probes[client] = probe.HostName()
		}
		p.ofClients = append(p.ofClients, probe)
	}
}

// networkFaultsByHost returns, for each host, a number for each side of a network fault that names it.
func networkFaultsByHost(plan *sim.Plan) map[string][]int {
	faults := slices.Clone(plan.Faults)
	for _, in := range plan.Inputs {
		if args, _ := aim.Unwrap(in.Args); len(args) > 1 && args[1] == aim.Fault {
			f, _ := aim.ParseFault(args) // a client's command gives no fault
			faults = append(faults, f)
		}
	}
	sides := map[string][]int{}
	for i, f := range faults {
		if !f.Kind.Network() {
			continue
		}
		for side, hosts := range [][]string{f.Hosts, f.Peers} {
			for _, host := range hosts {
				sides[host] = append(sides[host], 2*i+side)
			}
		}
	}
	return sides
}

// writes returns the writes of the probes that stand for the clients.
func (p *probes) writes() (all []facts.Write) {
	for _, probe := range p.ofClients {
		all = append(all, probe.Writes...)
	}
	return all
}

// recoveryTime is how long a converged cluster has to accept a write to each shard. That is
// enough for a wiped node to join, and to take its old place.
const recoveryTime = 20 * time.Second

// awaitWrites runs until an outage that has lasted to the heal has ended, or for recoveryTime. A
// converged cluster may still refuse writes, for example because of min-replicas-to-write. It
// reports whether the cluster has converged again.
func (c *Cluster) awaitWrites() bool {
	if !c.Config.Strict || len(c.probes.all) == 0 {
		return true
	}
	since := c.env.Chaos - 2*c.Config.ProbeInterval
	served := func() bool {
		return !slices.ContainsFunc(c.probes.ofClients, func(p *drill.Probe) bool { return !p.ServedSince(since) })
	}
	if served() {
		return true
	}
	c.World.RunUntil(c.World.Now()+recoveryTime, served)
	c.awaitTransfers()
	return c.await(c.World.Now()+c.Config.Settle, c.converged)
}
