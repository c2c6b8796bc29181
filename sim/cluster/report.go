package cluster

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/report"
	"github.com/ember-cluster/ember/sim/story"
	"github.com/ember-cluster/ember/sim/view"
)

// Timeline returns the run as text, in order of time: the nodes, the faults, each operation with
// its reply, and the verdict. It has a line for each fault and operation, so it suits short runs.
func (r *Result) Timeline() string {
	c := r.Cluster
	return story.Tell(story.Run{
		Report: r.Report, Failure: c.World.Failure(), Plan: sim.Plan{Faults: c.env.Facts.Plan.Faults},
		Requests: c.clients.Requests(), Notes: story.NotesOf(r.Notes()),
	}).FullText()
}

// Notes returns what a timeline has besides the faults and the operations: the nodes' first roles,
// the failovers and migrations, the operators' commands and the clients' side tasks. They are not
// sorted.
func (r *Result) Notes() []view.Step {
	c := r.Cluster
	healed := min(c.env.Chaos+c.heldFor, c.World.Now())
	return slices.Concat(report.Notes(c.env, healed, c.nodes.Milestones), c.clients.Notes(), c.operators.Notes())
}

// zonesByHost returns the name of each host's zone, if it has one.
func (c *Config) zonesByHost() map[string]string {
	zones := map[string]string{}
	add := func(host string, zone int) {
		if 0 < zone && zone <= len(c.ZoneNames) {
			zones[host] = c.ZoneNames[zone-1]
		}
	}
	for i, name := range c.NodeNames() {
		add(name, c.zoneOf(i))
	}
	for _, client := range c.Clients {
		add(clientName(client.Number), client.Zone)
	}
	return zones
}

// describeVoters returns the value of Result.Voters.
func (c *Cluster) describeVoters() (voters []string) {
	at := c.Config.Chaos
	for _, f := range c.facts.Plan.Faults {
		at = min(at, f.At)
	}
	state := c.meter.StateAt(at)
	if !c.Config.Strict || state == nil {
		return nil
	}
	zones := c.Config.zonesByHost()
	for _, name := range c.Config.NodeNames() {
		if !slices.ContainsFunc(state.Voters(), func(id topology.NodeID) bool { return c.facts.NameOf(id) == name }) {
			continue
		}
		if zone := zones[name]; zone != "" {
			name += " (" + zone + ")"
		}
		voters = append(voters, name)
	}
	return voters
}

// Space describes the slot space for the view.
func Space() view.Space { return view.Space{Name: "slots", Size: slots.Count} }

// ViewMeta returns the run's outcome for the HTML view. The caller adds the title and other lines.
func (r *Result) ViewMeta() (view.Meta, error) {
	meta := view.Meta{Verdict: string(r.Verdict), Detail: r.Detail, Space: Space()}
	meta.Labels = r.Cluster.Config.zonesByHost()
	for _, t := range r.Transfers {
		end := t.Start + min(t.Length, r.Cluster.World.Now()-t.Start)
		meta.Milestones = append(meta.Milestones, view.Milestone{Start: t.Start, End: end, Kind: "data", Label: t.Node, Text: t.String()})
	}
	for _, o := range r.Service.Outages {
		meta.Milestones = append(meta.Milestones, view.Milestone{
			Start: o.Start, End: o.Start + o.Length, Kind: "outage", Label: o.Shard, Text: o.String(),
		})
	}
	if f := r.Cluster.World.Failure(); f != nil {
		meta.Failure = &view.Failure{Time: f.Time, Event: f.Event, Host: f.Host, Text: f.Error(), Cause: r.causeOfFailure()}
		if f.Stack != "" {
			meta.Detail += "\n\n" + f.Stack
		}
	}
	if r.Judgement == nil {
		return meta, nil
	}
	_, window, ok := r.Judgement.Window()
	if !ok {
		return meta, nil
	}
	// The window of a lost write has only the read, but the failure's text names the write too.
	if r.Check != "acknowledged write" {
		for i := range window {
			meta.Unexplained = append(meta.Unexplained, int(window[i].ID))
		}
	}
	var page strings.Builder
	if err := r.Judgement.WriteHTML(&page); err != nil {
		return meta, err
	}
	meta.Explanation = page.String()
	return meta, nil
}

// causeOfFailure returns the lost write or the outage for which the run has failed at its end, or nil.
func (r *Result) causeOfFailure() *view.Cause {
	s := &r.Service
	longest := slices.IndexFunc(s.Outages, func(o Outage) bool { return o.Length == s.LongestOutage })
	ofOutage := func(o *Outage) *view.Cause { return &view.Cause{Start: o.Start, End: o.Start + o.Length} }
	concerns := func(measures ...string) bool {
		return slices.ContainsFunc(measures, func(name string) bool { return strings.HasPrefix(r.Check, "expect "+name) })
	}
	switch op := r.lostWrite; {
	case op != nil:
		return &view.Cause{Start: op.Call, End: op.Return, Operation: &op.ID}
	case s.ClientOutage != nil && concerns("client-outage", "failed", "slowest", "p99"):
		return ofOutage(s.ClientOutage)
	case longest >= 0 && (concerns("outage", "downtime", "failovers") || r.Check == "unfinished outage"):
		return ofOutage(&s.Outages[longest])
	}
	return nil
}

// Dump returns a host's state as text: everything that a node knows, or a client's outstanding
// tasks and slot map.
func (c *Cluster) Dump(host string) (string, error) {
	var b strings.Builder
	for i, h := range c.env.Hosts {
		if h.Name() == host {
			c.nodes.Dump(&b, i)
			return b.String(), nil
		}
	}
	if c.clients.Dump(&b, host) {
		return b.String(), nil
	}
	return "", fmt.Errorf("cluster: host %q does not exist or has not started", host)
}
