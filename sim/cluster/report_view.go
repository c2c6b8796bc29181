package cluster

import (
	"fmt"
	"strings"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim/view"
)

// Space describes the slot space for the view.
func Space() view.Space { return view.Space{Name: "slots", Size: slots.Count} }

// Facts implements view.Subject. It shows the node's role, configuration and unhealthy peers.
func (d *driver) Facts(f *view.Facts) {
	if d.node == nil {
		return
	}
	owned, state := d.owned(), d.node.State()
	role, tone := "no slots", view.Plain
	if !owned.Empty() {
		role, tone = "primary", view.Leading
	}
	if !d.node.Serving() {
		role, tone = role+", cluster down", view.Wrong
	}
	f.Set("role", role, tone)
	f.Set("configuration", fmt.Sprintf("version %d, epoch %d", state.Version, state.Epoch()), view.Plain)
	d.consensusFact(f)
	d.votersFact(f)
	f.Set("believes", d.unhealthyPeers(), d.healthTone())
	f.Share(d.sharedRanges())
}

// unhealthyPeers lists the nodes that this one does not consider alive.
func (d *driver) unhealthyPeers() string {
	var peers []string
	for i, id := range d.cluster.ids {
		if health := d.node.Health(id); health != topology.Alive {
			peers = append(peers, d.cluster.hosts[i].Name()+" "+healthNames[health])
		}
	}
	return strings.Join(peers, ", ")
}

var healthNames = map[topology.Health]string{topology.Suspected: "suspect", topology.Failed: "dead"}

func (d *driver) healthTone() view.Tone {
	tone := view.Plain
	for _, id := range d.cluster.ids {
		switch d.node.Health(id) {
		case topology.Suspected:
			tone = max(tone, view.Worried)
		case topology.Failed:
			tone = view.Wrong
		}
	}
	return tone
}

// owned returns the node's slots. Claims are not tracked in runs with replicas.
func (d *driver) owned() slots.Set {
	if d.cluster.replicated() {
		return d.node.Owned()
	}
	return d.cluster.claims[d.index].owned
}

// sharedRanges returns the node's slots as pairs of first and last slot.
func (d *driver) sharedRanges() []int {
	var ranges []int
	for _, r := range d.owned().Ranges() {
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
		to := c.cluster.hosts[c.cluster.nodeAt(attempt.To())].Name()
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
