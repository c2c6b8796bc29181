package scenarios

import (
	"fmt"
	"time"

	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster"
)

// The scenarios in this file hit a shard with several failures at once, and check that no reply
// reveals a write that a failover could lose.

// doubleFailure takes a shard's primary away, and soon afterwards the node that may have replaced
// it.
var doubleFailure = clusterScenario("double-failure", "two of a shard's three nodes fail in quick succession, and the third must have all data",
	defaults{nodes: 6, clients: 5, duration: time.Minute},
	func(s *builder) {
		s.replicate(3)
		for at := s.random.Duration(6*time.Second, 9*time.Second); at < s.options.Duration; {
			members := s.members(s.random.IntN(2), 3)
			two := s.pick(members, 2, 2)
			// First make one replica miss the last writes. It is then also the first to notice the
			// failure.
			if s.random.Chance(500_000) {
				lagging := s.pick(without(members, two[:1]), 1, 1)
				cut := sim.Fault{At: at, Kind: sim.FaultPartition, Hosts: two[:1], Peers: lagging, For: s.random.Duration(50*time.Millisecond, 900*time.Millisecond)}
				s.fault(cut)
				at += cut.For
			}
			first := s.stop(at, two[0], 3*time.Second, 9*time.Second)
			second := s.stop(at+s.random.Duration(0, 4*time.Second), two[1], time.Second, 6*time.Second)
			at = max(first.At+first.For, second.At+second.For) + s.random.Duration(5*time.Second, 9*time.Second)
		}
	})

// failoverRace makes several replicas try to take over at once, both automatically and through
// CLUSTER FAILOVER.
var failoverRace = clusterScenario("failover-race", "several replicas try to take over at once, automatically and through CLUSTER FAILOVER",
	defaults{nodes: 6, clients: 5, duration: time.Minute},
	func(s *builder) {
		s.replicate(3)
		s.config.Operators, s.config.Settle = 2, 5*time.Minute
		nodes := len(s.config.Nodes)
		s.repeat(3*time.Second, func(at time.Duration) {
			for operator := 1; operator <= s.config.Operators; operator++ {
				words := []string{"CLUSTER", "FAILOVER"}
				if s.random.Chance(300_000) {
					words = append(words, "FORCE")
				}
				s.command(at+s.random.Exponential(20*time.Millisecond), operator, 1+s.random.IntN(nodes), words...)
			}
			if s.random.Chance(400_000) {
				s.stop(at+s.random.Exponential(50*time.Millisecond), s.config.NodeNames()[s.random.IntN(nodes)], 100*time.Millisecond, 4*time.Second)
			}
		})
	})

// lastReplica takes all but one node of a shard away for a long time. The last one continues alone
// and then fails too, after the others have returned.
var lastReplica = clusterScenario("last-replica", "all but one node of a shard fail; the last continues alone and fails when the others return",
	defaults{nodes: 6, clients: 5, duration: time.Minute},
	func(s *builder) {
		s.replicate(3)
		for at := s.random.Duration(6*time.Second, 9*time.Second); at < s.options.Duration; {
			members := s.members(s.random.IntN(2), 3)
			last := s.random.IntN(len(members))
			end := at
			for i, member := range members {
				if i != last {
					f := s.stop(at+s.random.Duration(0, 3*time.Second), member, 4*time.Second, 10*time.Second)
					end = max(end, f.At+f.For)
				}
			}
			f := s.stop(end+s.random.Duration(0, 6*time.Second), members[last], time.Second, 6*time.Second)
			at = f.At + f.For + s.random.Duration(5*time.Second, 9*time.Second)
		}
	})

// orphan fails both replicas of a primary for long enough that a replica migrates to it from
// another shard. Then the primary fails, and the migrated replica must have all of its data.
var orphan = clusterScenario("orphan", "a primary loses all its replicas, gets one through replica migration, and then fails",
	defaults{nodes: 6, clients: 5, duration: time.Minute},
	func(s *builder) {
		s.replicate(3)
		victim := s.random.IntN(2)
		for at := s.random.Duration(3*time.Second, 6*time.Second); at < s.options.Duration; {
			members := s.members(victim, 3)
			for _, replica := range members[1:] {
				s.stop(at+s.random.Duration(0, time.Second), replica, 24*time.Second, 28*time.Second)
			}
			f := s.stop(at+s.random.Duration(16*time.Second, 22*time.Second), members[0], time.Second, 8*time.Second)
			at = max(f.At+f.For, at+29*time.Second) + s.random.Duration(5*time.Second, 9*time.Second)
			victim = 1 - victim // the other shard now has a replica less
		}
	}).requiring(marks.OrphanRelieved)

// reshardFailover sweeps the phases of a migration systematically, like reshardCrash. During each
// migration one of the two shards fails over, slightly later than in the previous ones. Each group
// of eight covers atomic and key-by-key migration, source and target, and both CLUSTER FAILOVER and
// a killed primary.
var reshardFailover = clusterScenario("reshard-failover", "the source or target shard fails over in every phase of both kinds of slot migration",
	defaults{nodes: 6, clients: 4, duration: time.Minute},
	func(s *builder) {
		length := s.fixMigrationTiming()
		s.replicateFirstTwo()
		_, used := s.workload.Slots()
		moves := max(int(s.options.Duration/failoverPace)-1, 1)
		const variants = 8
		// consecutive seeds cover the offsets in between
		phases, between := (moves+variants-1)/variants, time.Duration(s.options.Seed%variants)
		primaries := [2]int{1, 2}
		for move := range moves {
			at, slot := time.Duration(move+1)*failoverPace, used[move%len(used)]
			operator, to := move%3+1, (move/len(used)+1+int(slot)*2/slots.Count)%2
			// These two slots never move, so their owners are the current primaries.
			target := ownerName([2]slots.Slot{0, slots.Count - 1}[to])
			if move%2 == 0 {
				s.commandTo(at, operator, ownerName(slot), "CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", fmt.Sprint(slot), fmt.Sprint(slot), "NODE", "#"+target)
			} else {
				s.reshardSlot(at, operator, slot, target)
			}
			side := (to + move/2) % 2
			last := primaries[side]
			primaries[side] = 2*side + 4 - last // nodes 1 and 3 form one shard, 2 and 4 the other
			at += length * (variants*time.Duration(move/variants) + between) / time.Duration(variants*phases)
			if move/4%2 == 0 {
				s.command(at, 4, primaries[side], "CLUSTER", "FAILOVER")
			} else {
				s.fault(sim.Fault{At: at, Kind: sim.FaultKill, Hosts: s.config.NodeNames()[last-1 : last], For: s.random.Duration(1200*time.Millisecond, 1800*time.Millisecond)})
			}
		}
	}).requiring(marks.KeysMoved, marks.MigrationCommitted, marks.MigrationRestarted)

// failoverPace is the time between migrations in reshard-failover, enough for the old primary to
// get back in sync.
const failoverPace = 2 * time.Second

// replicateFirstTwo makes nodes 3 and 4 replicas of nodes 1 and 2, with a short lease for fast
// failover.
func (s *builder) replicateFirstTwo() {
	s.config.Lease = 200 * time.Millisecond
	for i := range 2 {
		s.config.Nodes[i+2].Follows, s.config.Nodes[i+2].DiskLatency = i+1, s.config.Nodes[i].DiskLatency
	}
}

// rejoinDiverged lets clients write to a primary that is partitioned from its replica. The replica
// takes over, and the old primary must discard its unreplicated writes when it reconnects or
// restarts.
var rejoinDiverged = clusterScenario("rejoin-diverged", "a partitioned primary is replaced, and rejoins with writes that were never acknowledged",
	defaults{nodes: 4, clients: 6, duration: time.Minute},
	func(s *builder) {
		s.replicate(2)
		nodes := s.config.NodeNames()
		for at := s.random.Duration(6*time.Second, 9*time.Second); at < s.options.Duration; {
			node := nodes[s.random.IntN(len(nodes))]
			cut := sim.Fault{At: at, Kind: sim.FaultPartition, Hosts: []string{node}, Peers: without(nodes, []string{node}), For: s.random.Duration(2*time.Second, 6*time.Second)}
			s.fault(cut)
			if s.random.Chance(600_000) { // kill it before or after it learns that it was deposed
				s.fault(sim.Fault{
					At: at + s.random.Duration(0, cut.For+time.Second), Kind: sim.FaultKill, Hosts: []string{node}, For: s.random.Duration(10*time.Millisecond, time.Second),
				})
			}
			at += cut.For + s.random.Duration(5*time.Second, 9*time.Second)
		}
	})

// slowReplica repeatedly slows the links, disks or processing of nodes so much that replicas fall
// behind. Writes wait briefly and then continue without them.
var slowReplica = clusterScenario("slow-replica", "replicas fall behind because of slow links, slow disks or slow processing",
	defaults{nodes: 6, clients: 6, duration: time.Minute},
	func(s *builder) {
		s.replicate(2)
		s.workload.Weights[cluster.FamilyAppend] *= 4
		nodes := s.config.NodeNames()
		for at := s.random.Duration(3*time.Second, 6*time.Second); at < s.options.Duration; at += s.random.Exponential(3 * time.Second) {
			f := sim.Fault{At: at, Hosts: s.pick(nodes, 1, 1), For: s.random.Duration(time.Second, 8*time.Second)}
			switch s.random.IntN(4) {
			case 0:
				f.Kind, f.Amount = sim.FaultThrottle, int64(10_000+s.random.IntN(50_000))
			case 1:
				f.Kind, f.Amount = sim.FaultDelay, int64(s.random.Duration(50*time.Millisecond, 900*time.Millisecond))
			case 2:
				f.Kind, f.Amount = sim.FaultDiskSlow, int64(10+s.random.IntN(500))
			default:
				f.Kind, f.Amount = sim.FaultSlow, int64(s.random.Duration(time.Millisecond, 20*time.Millisecond))
			}
			s.fault(f)
		}
	})
