package routing

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/redirect"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/internal/spec"
)

// This file judges the hints of cluster-failover-hints. No simulated client is redis-py, so a
// connection may get one hint for each failover.

// hintOrigin is what a command has in common with its retries.
type hintOrigin struct {
	host netip.Addr
	slot slots.Slot
}

// promotions are the committed changes that have given a shard another primary.
type promotions []*facts.Change

func (p *promotions) add(change *facts.Change) {
	hasNewPrimary := func(shard topology.Shard) bool {
		old, existed := change.Before.Shard(shard.ID)
		return existed && old.Primary != shard.Primary
	}
	if slices.ContainsFunc(change.After.Shards(), hasNewPrimary) {
		*p = append(*p, change)
	}
}

// between returns those that lead from one configuration to a later one.
func (p *promotions) between(before, after *topology.State) (changes []*facts.Change) {
	for _, change := range *p {
		isSameGroup := facts.GroupOf(change.After) == facts.GroupOf(after) && facts.GroupOf(before) == facts.GroupOf(after)
		if isSameGroup && before.Version < change.After.Version && change.After.Version <= after.Version {
			changes = append(changes, change)
		}
	}
	return changes
}

// recordFailovers allows each open connection a hint for the shards that have lost their primary.
// An old primary that min-in-sync keeps in the in-sync set counts as lost when it leaves the set.
func (b *boot) recordFailovers(before, after *topology.State) {
	b.largestMinimum = max(b.largestMinimum, int(b.Settings.MinInSync))
	for _, shard := range after.Shards() {
		old, existed := before.Shard(shard.ID)
		staysInSync := shard.Primary != old.Primary && slices.Contains(shard.InSync, old.Primary)
		if staysInSync && len(shard.InSync) <= b.largestMinimum {
			b.retained[old.Primary] = true
		}
		isLostPrimary := func(id topology.NodeID) bool {
			return (id == old.Primary || b.retained[id]) && !slices.Contains(shard.InSync, id)
		}
		if !existed || !slices.ContainsFunc(old.InSync, isLostPrimary) {
			continue
		}
		for _, conn := range b.connections { //unordered: each gets the same entry
			conn.failedOverAt[shard.ID] = b.Host.Now()
		}
	}
}

// hintIn returns the redirect in a refusal if it can only be meant as a hint: a MOVED for another
// slot than the request's, from a node with the setting.
func (b *boot) hintIn(refusal string, r *spec.Request) (hint redirect.Redirect, found bool) {
	hint, isRedirect := redirect.Parse([]byte(refusal))
	isMoved := isRedirect && hint.Kind == redirect.KindMoved
	return hint, b.Settings.FailoverHints && isMoved && len(r.Keys) > 0 && slots.Slot(hint.Slot) != r.Slot()
}

// judgeHint judges the hint that answers a connection's latest command, and counts it.
func (b *boot) judgeHint(conn *connection, hint redirect.Redirect) error {
	r, now := &conn.latest, b.Host.Now()
	view := b.viewOf(r)
	if err := r.Judge("", b.opened, &view); err != nil || view.Role != spec.Owner {
		return errors.New("it would not have executed the command as the owner of a stable slot")
	}
	if err := conn.session.JudgeHint(r); err != nil {
		return err
	}
	shard, _ := b.State().Owner(slots.Slot(hint.Slot))
	failedOverAt, isOwed := conn.failedOverAt[shard.ID]
	origin := hintOrigin{conn.host, r.Slot()}
	hintedAt, wasHinted := b.hintedAt[origin]
	switch want := b.addressOf(shard.Primary); {
	case !isOwed || now-failedOverAt > spec.HintPeriod:
		return errors.New("the connection is owed no hint for that slot's shard")
	case want != fmt.Sprintf("%s:%d", hint.Endpoint, hint.Port):
		return fmt.Errorf("in its configuration that slot's owner is at %q", want)
	case wasHinted && now-hintedAt < spec.HintPause:
		return fmt.Errorf("the host got a hint for a command in slot %d only %v ago", origin.slot, now-hintedAt)
	}
	delete(conn.failedOverAt, shard.ID)
	b.hintedAt[origin] = now
	return nil
}

// failoverTimes has when each shard lost its primary, by the node's clock.
type failoverTimes map[topology.ShardID]time.Duration
