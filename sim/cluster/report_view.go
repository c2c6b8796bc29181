package cluster

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim/view"
)

// Space describes the slot space for the view.
func Space() view.Space { return view.Space{Name: "slots", Size: slots.Count} }

// Facts implements view.Subject. It shows the node's role in its shard. Its configuration, its raft
// state and the peers that it suspects are details.
func (d *driver) Facts(f *view.Facts) {
	if d.node == nil {
		return
	}
	state := d.node.State()
	own, _ := state.ShardOf(d.node.ID())
	role, tone := d.role(&own)
	f.Set("role", role, tone)
	inSync, inSyncTone := "", view.Plain
	if own.Primary == d.node.ID() && len(own.Members) > 1 {
		inSync = d.namesOf(own.InSync)
		if len(own.InSync) < len(own.Members) {
			inSyncTone = view.Worried
		}
	}
	f.Set("in-sync set", inSync, inSyncTone)
	f.Detail("configuration", fmt.Sprintf("version %d, epoch %d", state.Version, state.Epoch()), view.Plain)
	d.consensusFact(f)
	d.votersFact(f)
	f.Detail("suspects", d.unhealthyPeers(), d.healthTone())
	d.shardFacts(f, own.ID)
	f.Milestones(d.cluster.milestones.all)
	if !d.host.Paused() && !d.leaseLost(&own) {
		f.Share(d.sharedRanges())
	}
}

// shardFacts lists the node under the first shard with slots that it has been in, so that the page
// agrees with the run's initial layout. If the node is in another such shard now, it names that.
func (d *driver) shardFacts(f *view.Facts, own topology.ShardID) {
	m := &d.cluster.milestones
	current := ""
	if !d.node.State().SlotsOf(own).Empty() {
		current = m.shardName(own)
	}
	if m.firstShards == nil {
		m.firstShards = map[int]string{}
	}
	first := cmp.Or(m.firstShards[d.index], current)
	m.firstShards[d.index] = first
	f.Group(cmp.Or(first, "without slots"))
	if current == first {
		current = ""
	}
	f.Set("moved to", current, view.Plain)
}

// role describes the node's part in its shard, by the node's own configuration.
func (d *driver) role(own *topology.Shard) (string, view.Tone) {
	id := d.node.ID()
	switch {
	case d.node.Loading():
		return "loading", view.Worried
	case own.Primary != id && slices.Contains(own.InSync, id):
		return "replica, in sync", view.Plain
	case own.Primary != id:
		return "replica, out of sync", view.Worried
	case d.node.State().SlotsOf(own.ID).Empty():
		return "primary without slots", view.Plain
	case d.leaseLost(own):
		return "primary, no lease", view.Wrong
	case !d.node.Serving():
		return "primary, cluster down", view.Wrong
	case len(own.InSync) > 1:
		return "primary, has lease", view.Leading
	}
	return "primary", view.Leading
}

// leaseLost reports whether the node needs a lease to serve and has none.
func (d *driver) leaseLost(own *topology.Shard) bool {
	machine := d.node.Replication()
	return len(own.Members) > 1 && (machine == nil || !machine.Leased(d.host.Now()))
}

// unhealthyPeers lists the nodes that this one does not consider alive.
func (d *driver) unhealthyPeers() string {
	var peers []string
	for i, id := range d.cluster.env.IDs {
		if health := d.node.Health(id); health != topology.Alive {
			peers = append(peers, d.cluster.env.Hosts[i].Name()+" "+healthNames[health])
		}
	}
	return strings.Join(peers, ", ")
}

var healthNames = map[topology.Health]string{topology.Suspected: "suspect", topology.Failed: "dead"}

func (d *driver) healthTone() view.Tone {
	tone := view.Plain
	for _, id := range d.cluster.env.IDs {
		switch d.node.Health(id) {
		case topology.Suspected:
			tone = max(tone, view.Worried)
		case topology.Failed:
			tone = view.Wrong
		}
	}
	return tone
}

// sharedRanges returns the node's slots as pairs of first and last slot.
func (d *driver) sharedRanges() []int {
	var ranges []int
	for _, r := range d.node.Owned().Ranges() {
		ranges = append(ranges, int(r.First), int(r.Last))
	}
	return ranges
}

// Operations implements view.Requester.
func (c *client) Operations() int { return len(c.cluster.history.of(c.number)) }

// Operation implements view.Requester.
func (c *client) Operation(number int) view.Operation {
	op := c.cluster.history.of(c.number)[number]
	shown := view.Operation{ID: op.ID, Call: op.Call, Return: op.Return, Outcome: shownOutcomes[op.Outcome], Request: strings.Join(op.Args, " ")}
	if op.Outcome == Answered {
		shown.Reply = op.Reply.String()
	}
	for i := range op.Attempts {
		attempt := &op.Attempts[i]
		to := c.cluster.env.Hosts[c.cluster.env.NodeAt(attempt.To())].Name()
		shown.Attempts = append(shown.Attempts, view.Attempt{At: attempt.At, To: to, Answer: attempt.Refusal})
	}
	return shown
}

var shownOutcomes = [...]view.Outcome{
	Pending: view.Pending, Answered: view.Answered, Refused: view.Refused, Unknown: view.Unknown,
}

// ViewMeta returns the run's outcome for the HTML view. The caller adds the title and other lines.
func (r *Result) ViewMeta() (view.Meta, error) {
	meta := view.Meta{Verdict: string(r.Verdict), Detail: r.Detail, Space: Space()}
	if f := r.Cluster.World.Failure(); f != nil {
		meta.Failure = &view.Failure{Time: f.Time, Event: f.Event, Host: f.Host, Text: f.Error()}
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
	for i := range window {
		meta.Unexplained = append(meta.Unexplained, int(window[i].ID))
	}
	var page strings.Builder
	if err := r.Judgement.WriteHTML(&page); err != nil {
		return meta, err
	}
	meta.Explanation = page.String()
	return meta, nil
}
