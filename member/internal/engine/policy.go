package engine

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/ember-cluster/ember/core/topology"
)

// A cluster's policy is its number of replicas, and whether it is durable. Both are settings in the
// configuration.
const (
	replicasSetting = "cluster-replicas"
	durableSetting  = "member-durable"
	// regroupSetting is set from a change of the replicas until the members can fill all shards. The planner
	// does not dissolve a short shard otherwise, because the others would need the memory for its state.
	regroupSetting = "member-regroups"
	shardsSetting  = "cluster-shards"
)

func replicasOf(state *topology.State) int { return max(state.Policy().Members-1, 0) }

func isDurable(state *topology.State) bool {
	_, isSet := state.Setting(durableSetting)
	return isSet
}

// policySettings returns the settings with which a member forms a cluster.
func (o *Options) policySettings() (settings []topology.Setting) {
	if o.Replicas > 0 {
		settings = []topology.Setting{{Name: shardsSetting, Value: "auto"}, {Name: replicasSetting, Value: strconv.Itoa(o.Replicas)}}
	}
	if o.Replicas > 0 && o.State != nil && o.State.StartEmpty != nil {
		settings = append(settings, topology.Setting{Name: loadSetting, Value: "yes"})
	}
	if o.Durable {
		settings = append(settings, topology.Setting{Name: durableSetting, Value: "yes"})
	}
	return settings
}

// followPolicy takes the number of replicas from the current configuration. pl may be nil.
func (pl *placer) followPolicy() {
	if pl == nil {
		return
	}
	l := pl.local
	if replicas := replicasOf(l.node.State()); replicas > 0 {
		l.replicas = replicas
	}
	l.timing.Minimum = min(l.replicas, 2) // so a shard takes writes while one member is down
}

// logPolicy logs how the policy differs from the options at first, and later from the one last seen.
func (pl *placer) logPolicy() {
	l, state := pl.local, pl.local.node.State()
	if pl.seen == nil {
		if l.replicas != pl.formsWith {
			l.logger.Warn("only SetReplicas changes the cluster's replicas", "replicas", l.replicas, "option", pl.formsWith)
		}
		if l.isDurable && !isDurable(state) {
			l.logger.Warn("the cluster is volatile until all members run without Volatile, and its shards are in sync")
		}
		return
	}
	if isFormed(state) && replicasOf(pl.seen) != replicasOf(state) {
		l.logger.Info("the number of replicas has changed", "replicas", l.replicas)
	}
	if isDurable(state) && !isDurable(pl.seen) {
		l.logger.Info("the cluster is durable from now on")
	}
}

// mayBecomeDurable reports whether a cluster is volatile, although the data logs of its in-sync members have
// every acknowledged write.
//
// A member with Options.Durable keeps its log in a volatile cluster too, and acknowledges only what it has
// synced. But it discards that log at a restart, because the shard may have gone on in the memory of the
// others. So its log is whole if it has entered the in-sync set in its current boot. A member that is in that
// set alone may have been chosen after a loss, and its log may still have the state from before.
func mayBecomeDurable(state *topology.State) bool {
	isVolatile := func(n topology.Node) bool { return !entryOf(&n).isDurable }
	if !isFormed(state) || isDurable(state) || slices.ContainsFunc(state.Nodes(), isVolatile) {
		return false
	}
	return !slices.ContainsFunc(state.Shards(), func(shard topology.Shard) bool {
		hasRestarted := func(id topology.NodeID) bool { return !hasCopy(state, &shard, id) }
		isAlone := len(shard.InSync) < 2 && shard.Revision > 0
		return state.HasCopies(shard.ID) && (isAlone || slices.ContainsFunc(shard.InSync, hasRestarted))
	})
}

// shardLimit returns how many shards the members can fill, if they are regrouping. Members that are down
// count, so that an outage dissolves no shard.
func (pl *placer) shardLimit() (limit int, regroups bool) {
	state, staying := pl.local.node.State(), 0
	if _, regroups = state.Setting(regroupSetting); !regroups {
		return 0, false
	}
	for _, n := range state.Nodes() {
		if _, isReplaced := state.Successor(n.ID, pl.local.node.Health); !isReplaced && takesState(state, n) {
			staying++
		}
	}
	return max(staying/state.Policy().Members, 1), true
}

func takesState(state *topology.State, n topology.Node) bool {
	return weightOf(n) > 0 && !slices.Contains(state.Draining(), n.ID)
}

// dueSetting returns the change of the policy that the leader should propose, if there is one.
func (pl *placer) dueSetting() (change topology.SetSetting, isDue bool) {
	if mayBecomeDurable(pl.seen) {
		return topology.SetSetting{Name: durableSetting, Value: "yes"}, true
	}
	limit, regroups := pl.shardLimit()
	for _, shard := range pl.seen.Shards() {
		if regroups && pl.seen.HasCopies(shard.ID) {
			limit--
		}
	}
	return topology.SetSetting{Name: regroupSetting}, regroups && limit >= 0
}

var errJoining = errors.New("member: a member is joining, and has yet to announce its release")

// SetReplicas changes the number of replicas. It waits for the members that are joining.
func (m *Member) SetReplicas(ctx context.Context, replicas int) error {
	for {
		err := m.change(ctx, func(p *Process, done func(error)) { p.SetReplicas(replicas, done) })
		if !errors.Is(err, errJoining) {
			return err
		}
		select {
		case <-time.After(moveInterval):
		case <-ctx.Done():
			return fmt.Errorf("%w: %w", err, ctx.Err())
		}
	}
}

// SetReplicas is [Member.SetReplicas] with a callback.
func (p *Process) SetReplicas(replicas int, done func(error)) {
	p.change(done, func(finish func(error)) { p.placer.setReplicas(replicas, p.at.Now+retryTime, finish) })
}

// setReplicas proposes the number for the configuration that it has checked, and tries again if another
// change comes first.
func (pl *placer) setReplicas(replicas int, retryUntil time.Duration, finish func(error)) {
	if err := pl.checkReplicas(replicas); err != nil {
		finish(err)
		return
	}
	node := pl.local.node
	change := node.State().Guard(
		topology.SetSetting{Name: replicasSetting, Value: strconv.Itoa(replicas)}, topology.SetSetting{Name: regroupSetting, Value: "yes"})
	err := node.Propose(change, func(result topology.Result, err error) {
		refusal, isRefused := errors.AsType[*topology.Refusal](result.Err)
		if err == nil && isRefused && refusal.Reason == topology.StaleVersion && pl.local.at.Now < retryUntil {
			pl.setReplicas(replicas, retryUntil, finish)
			return
		}
		finish(outcome(result.Err, err))
	})
	if err != nil {
		finish(outcome(err, nil))
	}
}

// checkReplicas returns an error if the cluster cannot change to a number of replicas now.
func (pl *placer) checkReplicas(replicas int) error {
	node, state := pl.local.node, pl.local.node.State()
	switch {
	case replicas < 1 || replicas > maxReplicas:
		return fmt.Errorf("member: Replicas %d is not between 1 and %d", replicas, maxReplicas)
	case !isFormed(state):
		return ErrNotRunning
	}
	available := 0
	for _, n := range state.Nodes() {
		switch role, hasFailed := entryOf(&n).role, node.Health(n.ID) == topology.Failed; {
		case role == noRole && !hasFailed:
			return errJoining
		case role != replicates:
			return fmt.Errorf("member: %v may run release 0.8.0, which stops if the replicas change: upgrade or remove it first", n.ID)
		case !hasFailed && takesState(state, n):
			available++
		}
	}
	if replicas > replicasOf(state) && available <= replicas {
		return fmt.Errorf("member: a shard would need %d members, and only %d are available: start more first", replicas+1, available)
	}
	return nil
}
