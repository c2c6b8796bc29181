package scenarios

import (
	"fmt"
	"time"

	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/points"
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster"
)

// The scenarios in this file interrupt a slot migration with faults that are aimed at its source or
// target.

// reshardCrash sweeps the phases of a migration systematically. During each migration the source or
// the target goes down slightly later than in the previous one, so that both fail in every phase of
// both atomic and key-by-key migration.
var reshardCrash = clusterScenario("reshard-crash", "the source or target crashes in every phase of both kinds of slot migration",
	defaults{nodes: 5, clients: 4, duration: time.Minute},
	func(s *builder) {
		length := s.fixMigrationTiming()
		s.config.SiblingKeys = oneOf(random.Derive(s.options.Seed, "sibling keys"), 0, 300_000)
		_, used := s.workload.Slots()
		moves := int(s.options.Duration/movePace) - 1
		// consecutive seeds cover the offsets in between
		between := time.Duration(s.options.Seed % 4)
		half := max(moves/2, 1)
		for move := range moves {
			at, slot := time.Duration(move+1)*movePace, used[move%len(used)]
			operator, to := move%s.config.Operators+1, (move/len(used)+1+int(slot)*2/slots.Count)%2
			if move < half {
				s.migrate(at, operator, slot, slot, slot, to+1)
			} else {
				s.reshardSlot(at, operator, slot, s.config.NodeNames()[to])
			}
			side := (to + move) % 2
			down := sim.Fault{Kind: sim.FaultKill, Hosts: s.config.NodeNames()[side : side+1], For: s.random.Duration(time.Millisecond, 200*time.Millisecond)}
			if s.random.Chance(500_000) {
				down.Kind = sim.FaultCrash
			}
			down.At = at + length*(4*time.Duration(move%half/2)+between)/time.Duration(2*half)
			s.fault(down)
		}
	}).requiring(marks.KeysMoved, marks.KeysDisowned, marks.MigrationCommitted, marks.MigrationRestarted)

// movePace is the time between migrations in reshard-crash, enough for an operator to retry one
// that a crash interrupted.
const movePace = 1200 * time.Millisecond

// reshardResume throttles migrations so much that most attempts are interrupted with only some keys
// staged. Clients modify both staged and unstaged keys before the next attempt and while it
// compares them.
var reshardResume = clusterScenario("reshard-resume", "slow slot migrations are interrupted on either side, and resume from the target's staged keys",
	defaults{nodes: 5, clients: 4, duration: 40 * time.Second},
	func(s *builder) {
		s.fixMigrationTiming()
		s.workload.Pause = s.random.Duration(10*time.Millisecond, 200*time.Millisecond)
		_, used := s.workload.Slots()
		sides := s.config.NodeNames()[:2]
		const pace = 4 * time.Second
		for move := range int(s.options.Duration/pace) - 1 {
			at, slot := time.Duration(move+1)*pace, used[move%len(used)]
			to := (move/len(used) + 1 + int(slot)*2/slots.Count) % 2
			s.commandTo(at, 1, ownerName(slot), "CONFIG", "SET", "cluster-slot-migration-max-bandwidth", fmt.Sprint(200+s.random.IntN(800)))
			s.migrate(at, 1, slot, slot, slot, to+1)
			kind := []sim.FaultKind{sim.FaultKill, sim.FaultCrash}[s.random.IntN(2)]
			s.fault(sim.Fault{
				At: at + s.random.Duration(100*time.Millisecond, 600*time.Millisecond), Kind: kind, Hosts: s.pick(sides, 1, 1),
				For: s.random.Duration(time.Millisecond, time.Second),
			})
		}
	}).requiring(marks.MigrationResumed, marks.MigrationCommitted)

// reshardReturn migrates a slot away from a primary whose replica is briefly partitioned. A client
// deletes the slot's only key, the slot is assigned back, and the primary fails. The replica still
// holds the stale key at that point.
var reshardReturn = clusterScenario("reshard-return", "a slot migrates away and returns empty, and a replica that missed the migration takes over",
	defaults{nodes: 6, clients: 2, duration: 40 * time.Second},
	func(s *builder) {
		s.replicate(2)
		s.config.Operators, s.config.Settle = 2, 5*time.Minute
		// a concurrent write would wait for the replica and delay the migration
		s.workload.Pause = 2 * time.Second
		s.config.Clients[0].Style = cluster.StyleRedisCLI
		latency := s.config.Network.Latency
		ask := func(at time.Duration, words ...string) {
			s.plan.Inputs = append(s.plan.Inputs, sim.Input{At: at, Host: "client-1", Args: words})
		}
		shards := max(len(s.config.Nodes)/2, 1)
		home, away := "#"+ownerName(0), "#"+ownerName(slots.Count-1) // these two slots never move
		members := s.members(0, 2)
		const pace = 8 * time.Second
		for round, number := 0, 0; time.Duration(round+2)*pace <= s.options.Duration; round++ {
			key, slot := "", slots.Slot(0)
			for ; slot == 0 || int(slot) >= slots.Count/shards-1; number++ {
				key = fmt.Sprint("returned-", number)
				slot = slots.Of([]byte(key))
			}
			at, name := time.Duration(round+1)*pace, fmt.Sprint(slot)
			ask(at-time.Second, "SET", key, "1")
			s.commandTo(at, 1, ownerName(slot), "CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", name, name, "NODE", away)
			// after the replica has acknowledged the migration
			begun := at + s.random.Duration(6*latency, 12*latency)
			s.fault(sim.Fault{At: begun, Kind: sim.FaultPartition, Hosts: members[:1], Peers: members[1:], For: 800 * time.Millisecond})
			// Connect the client to the other shard now, because the primary cannot redirect it
			// without its replica.
			ask(at-100*time.Millisecond, "GET", "returned{a}")
			ask(at+300*time.Millisecond, "DEL", key)
			s.commandTo(at+450*time.Millisecond, 2, ownerName(slot), "CLUSTER", "SETSLOT", name, "NODE", home)
			s.fault(sim.Fault{At: at + 750*time.Millisecond, Kind: sim.FaultKill, Hosts: []string{members[round%len(members)]}, For: 3 * time.Second})
			ask(at+5*time.Second, "GET", key)
		}
	}).requiring(marks.MigrationCommitted)

// reshardPartition partitions the source or target of a migration from the other side, from the
// voters, or from all hosts, in one or both directions.
var reshardPartition = clusterScenario("reshard-partition", "slots migrate between nodes that are partitioned from each other, the voters or clients",
	defaults{nodes: 4, clients: 5, duration: 40 * time.Second},
	func(s *builder) {
		s.enableDataLog()
		s.config.FullCoverage = false
		s.config.Operators, s.config.Settle = 2, 5*time.Minute
		s.drawReshards(s.random, time.Second)
		s.drawMigrations(s.random, time.Second)
		nodes := s.config.NodeNames()
		s.repeat(time.Second, func(at time.Duration) {
			f := sim.Fault{At: at, Kind: sim.FaultPartition, For: s.random.Duration(time.Millisecond, 4*time.Second)}
			f.Hosts = s.pick(nodes, 1, 1)
			switch others := without(nodes, f.Hosts); s.random.IntN(3) {
			case 0:
				f.Peers = s.pick(others, 1, 1)
			case 1:
				f.Peers = others
			}
			if s.random.Chance(600_000) {
				f.Kind = sim.FaultPartitionOneWay
			}
			if len(f.Peers) > 0 && s.random.Chance(500_000) {
				f.Hosts, f.Peers = f.Peers, f.Hosts
			}
			s.fault(f)
		})
	}).requiring(marks.KeysMoved, marks.KeysInDoubt, marks.MigrationCommitted, marks.MigrationResent)

// migrateUnknown drops all traffic from the target to the source during a MIGRATE. The source
// cannot tell whether the keys arrived and reports that to the operator, which sends them again.
// Either node may restart in between.
var migrateUnknown = clusterScenario("migrate-unknown", "the source cannot tell whether a MIGRATE succeeded, and the operator retries it",
	defaults{nodes: 5, clients: 5, duration: time.Minute},
	func(s *builder) {
		length := s.fixMigrationTiming()
		_, used := s.workload.Slots()
		for move := range int(s.options.Duration/lossPace) - 1 {
			at, slot := time.Duration(move+1)*lossPace, used[move%len(used)]
			to := (move/len(used) + 1 + int(slot)*2/slots.Count) % 2
			s.reshardSlot(at, move%s.config.Operators+1, slot, s.config.NodeNames()[to])
			nodes := s.config.NodeNames()
			f := sim.Fault{Kind: sim.FaultPartitionOneWay, Hosts: nodes[to : to+1], Peers: nodes[1-to : 2-to], For: s.random.Duration(100*time.Millisecond, 3*time.Second)}
			f.At = at + s.random.Duration(length/4, length*3/4)
			s.fault(f)
			if s.random.Chance(400_000) {
				s.fault(sim.Fault{
					At: f.At + s.random.Duration(0, f.For), Kind: sim.FaultKill, Hosts: s.pick(nodes[:2], 1, 1), For: s.random.Duration(time.Millisecond, 500*time.Millisecond),
				})
			}
		}
	}).requiring(marks.KeysMoved, marks.KeysInDoubt, marks.KeysDisowned)

// lossPace is the time between migrations in migrate-unknown.
const lossPace = 4 * time.Second

// fixMigrationTiming makes all migrations take the same time: network and disk latencies are
// constant, and each key is sent in its own message, so that a migration has several. It returns
// that time plus a margin. The first two nodes own the slots, and the others only vote.
func (s *builder) fixMigrationTiming() (length time.Duration) {
	s.enableDataLog()
	s.workload.Pause = 10 * time.Millisecond // so that clients hit every phase too
	disk := s.random.Duration(time.Millisecond, 50*time.Millisecond)
	s.config.FullCoverage = false
	s.config.Operators, s.config.Settle = 4, 5*time.Minute
	s.config.Network.Latency, s.config.Network.Jitter = time.Millisecond, 0
	for i := range s.config.Nodes {
		node := &s.config.Nodes[i]
		if node.DiskLatency = disk; i >= 2 {
			node.DiskLatency, node.Share = time.Millisecond, 0
		}
	}
	for i := range s.config.Clients {
		s.config.Clients[i].Depth = 1 + s.random.IntN(4)
	}
	s.fault(sim.Fault{At: 0, Kind: sim.FaultPoint, Hosts: s.config.NodeNames(), Point: points.SmallPage.String(), Amount: random.Million})
	return 40*time.Millisecond + 4*disk
}

// reshardSlot makes an operator migrate a slot key by key without pausing, as `redis-cli --cluster
// reshard` does.
func (s *builder) reshardSlot(at time.Duration, operator int, slot slots.Slot, target string) {
	number, to := fmt.Sprint(slot), "#"+target
	s.commandTo(at, operator, target, "CLUSTER", "SETSLOT", number, "IMPORTING", "#"+ownerName(slot))
	s.commandTo(at, operator, ownerName(slot), "CLUSTER", "SETSLOT", number, "MIGRATING", to)
	s.commandTo(at, operator, ownerName(slot), "MOVEKEYS", number, "@"+target, "10", fmt.Sprint(1+s.random.IntN(1000)))
	s.commandTo(at, operator, target, "CLUSTER", "SETSLOT", number, "NODE", to)
}
