package drill

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/consensus"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/internal/spec"
	"github.com/ember-cluster/ember/storage/logdriver"
)

// Invariant: while the faults stay as they are, each shard accepts a client's write within three
// deadlines, unless the specification lets it be down. This check sees a node only through its
// client port, so it does not matter how the nodes get there.

const (
	// proberHost is the client of this check. No fault affects it.
	proberHost = "prober"
	// holdDeadlines is for how many of spec.Deadline the faults are held at most.
	holdDeadlines = 3
)

// holdFaults makes the current outages of nodes and of their links last until the heal, and ends
// all other faults. It returns the former.
func (r *Runner) holdFaults() (all []sim.Fault) {
	now := r.Now()
	var nodes []string
	for _, host := range r.Hosts {
		nodes = append(nodes, host.Name())
	}
	active := r.Facts.Oracle.Active(now)
	for _, f := range active {
		r.Lift(f)
	}
	for _, f := range active {
		held := sim.Fault{At: now, Kind: f.Kind, Hosts: among(nodes, f.Hosts, true)}
		switch f.Kind {
		case sim.FaultPartition, sim.FaultPartitionOneWay, sim.FaultClog:
			held.Peers = among(nodes, f.Peers, true)
			if len(f.Peers) == 0 {
				held.Peers = among(nodes, f.Hosts, false)
			}
		case sim.FaultCrash, sim.FaultKill, sim.FaultPause:
		default:
			continue
		}
		if len(held.Hosts) == 0 || (held.Kind.Network() && len(held.Peers) == 0) {
			continue
		}
		r.AddFault(held)
		r.apply(held)
		all = append(all, held)
	}
	return all
}

// among returns those of the nodes that are in hosts, or those that are not.
func among(nodes, hosts []string, in bool) []string {
	return slices.DeleteFunc(slices.Clone(nodes), func(node string) bool { return slices.Contains(hosts, node) != in })
}

// CheckLiveness holds the faults until each shard has accepted a write. If they let a shard be
// down, it ends the oldest and tries again, as long as one remains.
func (r *Runner) CheckLiveness() {
	held := r.holdFaults()
	var waiting []topology.ShardID
	for _, shard := range r.NewestState().Shards() {
		if !r.NewestState().SlotsOf(shard.ID).Empty() {
			waiting = append(waiting, shard.ID)
		}
	}
	for ; ; held = held[1:] {
		r.wait(time.Millisecond) // the lifted faults end
		r.World.RunUntil(r.Now()+2*logdriver.MinRetryDelay, func() bool {
			return !slices.ContainsFunc(r.Facts.Nodes, reopensLog)
		})
		since, last := r.Now(), len(held) <= 1
		waiting = slices.DeleteFunc(waiting, func(shard topology.ShardID) bool {
			excuse := r.awaitService(shard, since)
			if excuse != 0 && !last {
				return false
			}
			r.Facts.Oracle.Excuses(spec.Liveness, spec.Case{Under: excuse})
			return true
		})
		if len(waiting) == 0 {
			return
		}
		r.Lift(held[0])
	}
}

// reopensLog reports whether a node runs and has a failed log. The node may be nil.
func reopensLog(n *facts.Node) bool { return n.IsUp() && !n.Host.Paused() && logFailed(n) }

func logFailed(n *facts.Node) bool {
	return n.Driver.LogFailed(core.NodeLog) || n.Driver.LogFailed(core.DataLog)
}

// awaitService probes a shard until it accepts a write, or until there is an excuse, which it
// returns. The faults have been the same since the given time.
func (r *Runner) awaitService(shard topology.ShardID, since time.Duration) spec.Condition {
	lease := r.nodes.Options(0).Replication.Lease
	limit := holdDeadlines * r.deadline()
	for !r.World.Ended() {
		served, excuse, reply := r.probe(shard)
		if served || excuse != 0 {
			return excuse
		}
		if r.Now() > max(since, r.SyncsEnd)+limit {
			r.World.Fail(sim.Stalled, "liveness", fmt.Sprintf(
				"a shard has accepted no write for %v, although an in-sync member reaches a majority of the voters: %s",
				limit, reply))
		}
		r.wait(lease / 2)
	}
	return 0
}

// probe sends a write to a shard's primary, unless the shard may be down.
func (r *Runner) probe(id topology.ShardID) (served bool, excuse spec.Condition, reply string) {
	state := r.NewestState()
	key := keyIn(new(stableSlots(state, id)))
	if key == "" {
		return false, spec.Migrating, ""
	}
	shard, _ := state.Shard(id)
	if excuse := r.Facts.Oracle.Outage(r.serviceOf(state, &shard), r.Now()); excuse != 0 {
		return false, excuse, ""
	}
	mayBeDown := func(other topology.Shard) bool {
		return !state.SlotsOf(other.ID).Empty() && r.Facts.Oracle.Outage(r.serviceOf(state, &other), r.Now()) != 0
	}
	if r.Facts.FullCoverage && (state.AssignedSlots() < slots.Count || slices.ContainsFunc(state.Shards(), mayBeDown)) {
		return false, spec.Uncovered, ""
	}
	primary := r.Facts.Running(shard.Primary)
	if primary == nil || primary.Host.Paused() {
		return false, 0, "its primary does not run"
	}
	answer := r.call(primary.Index, "SET", key, "1")
	if strings.HasPrefix(answer.text, "OOM") {
		return false, spec.OutOfMemory, ""
	}
	if answer.ok { // the key must not keep an operator from resetting the node
		r.call(primary.Index, "DEL", key)
	}
	return answer.ok, 0, fmt.Sprintf("%s replies %q", primary.Host.Name(), answer.text)
}

// serviceOf describes a shard to the specification.
func (r *Runner) serviceOf(state *topology.State, shard *topology.Shard) *spec.Service {
	s := &spec.Service{MinInSync: 1}
	for _, id := range shard.InSync {
		n := r.working(id, state)
		if n == nil {
			continue
		}
		s.InSync = append(s.InSync, n.Host.Name())
		s.MinInSync = max(s.MinInSync, n.MinInSync(), int(n.Settings.MinReplicas)+1)
		if id != shard.Primary && !n.MayTakeOver() {
			s.Manual = append(s.Manual, n.Host.Name())
		}
		if len(shard.Members) > 1 && facts.ListedBoot(shard, id) != n.Boot() {
			s.Restarted = append(s.Restarted, n.Host.Name())
			if r.nodes.TornBoot(n.Index) >= max(facts.ListedBoot(shard, id), 1) {
				s.Torn = append(s.Torn, n.Host.Name())
			}
			if id == shard.Primary && r.isBehind(n, shard) {
				s.Behind = append(s.Behind, n.Host.Name())
			}
		}
	}
	for _, ids := range voterSets(state.Voters(), r.raftMembers(state)) {
		names := make([]string, len(ids))
		for i, id := range ids {
			if n := r.working(id, state); n != nil {
				names[i] = n.Host.Name()
			}
		}
		s.Quorums = append(s.Quorums, names)
	}
	for _, n := range r.movedSince(state) {
		s.Moved = append(s.Moved, n.Host.Name())
		// Nobody can find this node, so it depends on the addresses in its own configuration.
		for _, peer := range r.movedSince(n.State()) {
			s.Moved = append(s.Moved, peer.Host.Name())
		}
	}
	slices.Sort(s.Moved)
	s.Moved = slices.Compact(s.Moved)
	return s
}

// A raftMember is a node with its view of raft.
type raftMember struct {
	id     topology.NodeID
	status consensus.Status
}

// raftMembers returns the running nodes of a configuration's raft group. If raft has not added any of
// them yet, only the stopped nodes know its voters, so it returns those.
func (r *Runner) raftMembers(state *topology.State) []raftMember {
	var running, stopped []raftMember
	for _, n := range r.Facts.Nodes {
		switch {
		case n == nil || !facts.SameGroup(n.State(), state):
		case n.IsUp():
			running = append(running, raftMember{n.ID(), n.Consensus().Status()})
		default:
			stopped = append(stopped, raftMember{n.ID(), n.Consensus().Status()})
		}
	}
	if slices.ContainsFunc(running, func(m raftMember) bool { return len(m.status.Voters) > 0 }) {
		return running
	}
	return stopped
}

// voterSets returns the sets of voters of which a change needs a majority: those that the
// configuration lists, and raft's own, which lag behind. A listed voter may still be a learner that
// knows no set, so the member that has applied most is asked too. Any other member may be a former
// voter, whose sets are outdated.
func voterSets(listed []topology.NodeID, members []raftMember) [][]topology.NodeID {
	var applied uint64
	for _, m := range members {
		applied = max(applied, m.status.Applied)
	}
	sets := [][]topology.NodeID{listed}
	for _, m := range members {
		if m.status.Applied == applied || slices.Contains(listed, m.id) {
			sets = append(sets, m.status.Voters, m.status.Outgoing)
		}
	}
	return sets
}

// movedSince returns the running nodes that are not at their address in a configuration.
func (r *Runner) movedSince(state *topology.State) (moved []*facts.Node) {
	for _, node := range state.Nodes() {
		if n := r.Facts.Running(node.ID); n != nil && node.Host != r.Addresses[n.Index].Addr().String() {
			moved = append(moved, n)
		}
	}
	return moved
}

// isBehind reports whether another member has applied an entry beyond a primary's log.
func (r *Runner) isBehind(primary *facts.Node, shard *topology.Shard) bool {
	own := primary.Replication()
	return own != nil && slices.ContainsFunc(shard.Members, func(id topology.NodeID) bool {
		member := r.Facts.Running(id)
		replicates := member != nil && member.Replication() != nil
		return replicates && facts.Precedes(own.End(), member.Replication().Applied())
	})
}

// working returns a node if it runs in a configuration's raft group and can write its logs.
func (r *Runner) working(id topology.NodeID, state *topology.State) *facts.Node {
	n := r.Facts.Running(id)
	if n == nil || n.ID() != id || !facts.SameGroup(n.State(), state) || r.Facts.Leaving[n.Index] {
		return nil
	}
	if n.Driver.Stopping() || logFailed(n) {
		return nil
	}
	return n
}
