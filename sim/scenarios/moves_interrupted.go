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

// Slots move between two nodes, and something comes in between that has to do with these two.

// reshardCrash leaves nothing to chance: with each move one of the two nodes goes down a little later than with the one before, so that both do in every phase
// of both ways of moving.
var reshardCrash = clusterScenario("reshard-crash", "slots move in both ways, and either side crashes in every phase, a little later each time",
	defaults{nodes: 5, clients: 4, duration: time.Minute},
	func(s *story) {
		length := s.moveSteadily()
		_, used := s.workload.Slots()
		moves := int(s.options.Duration/movePace) - 1
		between := time.Duration(s.options.Seed % 4) // the next seeds try what lies between
		half := max(moves/2, 1)
		for move := range moves {
			at, slot := time.Duration(move+1)*movePace, used[move%len(used)]
			operator, to := move%s.config.Operators+1, (move/len(used)+1+int(slot)*2/slots.Count)%2
			if move < half {
				s.migrate(at, operator, slot, slot, slot, to+1)
			} else {
				s.moveWholeSlot(at, operator, slot, s.config.NodeNames()[to])
			}
			side := (to + move) % 2
			down := sim.Fault{Kind: sim.FaultKill, Hosts: s.config.NodeNames()[side : side+1], For: s.random.Duration(time.Millisecond, 200*time.Millisecond)}
			if s.random.Chance(500_000) {
				down.Kind = sim.FaultCrash
			}
			down.At = at + length*(4*time.Duration(move%half/2)+between)/time.Duration(2*half)
			s.fault(down)
		}
	}).demanding(marks.KeysMoved, marks.KeysDisowned, marks.MigrationCommitted, marks.MigrationRestarted)

// movePace is the time between two moves of reshard-crash: enough for an operator to try again what a crash has cut short.
const movePace = 1200 * time.Millisecond

// reshardResume has slots move so slowly that most attempts are cut short, with some keys staged and others not. Clients change both kinds before the next attempt,
// and while it compares them.
var reshardResume = clusterScenario("reshard-resume", "slow moves of slots are cut short on either side, and go on with what the target has kept",
	defaults{nodes: 5, clients: 4, duration: 40 * time.Second},
	func(s *story) {
		s.moveSteadily()
		s.workload.Pause = s.random.Duration(10*time.Millisecond, 200*time.Millisecond)
		_, used := s.workload.Slots()
		sides := s.config.NodeNames()[:2]
		const pace = 4 * time.Second
		for move := range int(s.options.Duration/pace) - 1 {
			at, slot := time.Duration(move+1)*pace, used[move%len(used)]
			to := (move/len(used) + 1 + int(slot)*2/slots.Count) % 2
			s.orderTo(at, 1, ownerName(slot), "CONFIG", "SET", "cluster-slot-migration-max-bandwidth", fmt.Sprint(200+s.random.IntN(800)))
			s.migrate(at, 1, slot, slot, slot, to+1)
			kind := []sim.FaultKind{sim.FaultKill, sim.FaultCrash}[s.random.IntN(2)]
			s.fault(sim.Fault{
				At: at + s.random.Duration(100*time.Millisecond, 600*time.Millisecond), Kind: kind, Hosts: s.some(sides, 1, 1),
				For: s.random.Duration(time.Millisecond, time.Second),
			})
		}
	}).demanding(marks.MigrationResumed, marks.MigrationCommitted)

// reshardReturn moves a slot away from a primary whose replica hears nothing of it for the moment. A client deletes the slot's only key, the slot is given back, and the primary
// fails. The replica still has the key then.
var reshardReturn = clusterScenario("reshard-return", "a slot moves away and comes back empty, and a replica takes over that has missed its departure",
	defaults{nodes: 6, clients: 2, duration: 40 * time.Second},
	func(s *story) {
		s.replicate(2)
		s.config.Operators, s.config.Settle = 2, 5*time.Minute
		s.workload.Pause = 2 * time.Second // whoever writes meanwhile waits for the replica, and the move with them
		s.config.Clients[0].Style = cluster.StyleRedisCLI
		latency := s.config.Network.Latency
		ask := func(at time.Duration, words ...string) {
			s.plan.Inputs = append(s.plan.Inputs, sim.Input{At: at, Host: "client-1", Args: words})
		}
		shards := max(len(s.config.Nodes)/2, 1)
		home, away := "#"+ownerName(0), "#"+ownerName(slots.Count-1) // these slots stay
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
			s.orderTo(at, 1, ownerName(slot), "CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", name, name, "NODE", away)
			begun := at + s.random.Duration(6*latency, 12*latency) // the replica has agreed to the move
			s.fault(sim.Fault{At: begun, Kind: sim.FaultPartition, Hosts: members[:1], Peers: members[1:], For: 800 * time.Millisecond})
			ask(at-100*time.Millisecond, "GET", "returned{a}") // which leads to the other shard: the primary would not redirect without its replica
			ask(at+300*time.Millisecond, "DEL", key)
			s.orderTo(at+450*time.Millisecond, 2, ownerName(slot), "CLUSTER", "SETSLOT", name, "NODE", home)
			s.fault(sim.Fault{At: at + 750*time.Millisecond, Kind: sim.FaultKill, Hosts: []string{members[round%len(members)]}, For: 3 * time.Second})
			ask(at+5*time.Second, "GET", key)
		}
	}).demanding(marks.MigrationCommitted, marks.VacancyAwaited)

// reshardPartition cuts off a node that slots leave or come to: from the other one, from those who decide whose the slots are, or from everybody. Now nothing passes, now
// it is heard and hears nothing, now the reverse.
var reshardPartition = clusterScenario("reshard-partition", "slots move in both ways between nodes that are cut off from each other, from the voters or from clients",
	defaults{nodes: 4, clients: 5, duration: 40 * time.Second},
	func(s *story) {
		s.keepData()
		s.config.FullCoverage = false
		s.config.Operators, s.config.Settle = 2, 5*time.Minute
		s.drawReshards(s.random, time.Second)
		s.drawMigrations(s.random, time.Second)
		nodes := s.config.NodeNames()
		s.repeat(time.Second, func(at time.Duration) {
			f := sim.Fault{At: at, Kind: sim.FaultPartition, For: s.random.Duration(time.Millisecond, 4*time.Second)}
			f.Hosts = s.some(nodes, 1, 1)
			switch others := without(nodes, f.Hosts); s.random.IntN(3) {
			case 0:
				f.Peers = s.some(others, 1, 1)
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
	}).demanding(marks.KeysMoved, marks.KeysInDoubt, marks.MigrationCommitted, marks.MigrationResent)

// migrateUnknown has the source of a slot hear nothing from the target from some moment on while keys are on their way. So it cannot say what has become of them, and
// the operator, who is told that, sends them again. In the meantime either of the two may start again.
var migrateUnknown = clusterScenario("migrate-unknown", "a node cannot know whether the keys that it sends have arrived, and is told to send them again",
	defaults{nodes: 5, clients: 5, duration: time.Minute},
	func(s *story) {
		length := s.moveSteadily()
		_, used := s.workload.Slots()
		for move := range int(s.options.Duration/lossPace) - 1 {
			at, slot := time.Duration(move+1)*lossPace, used[move%len(used)]
			to := (move/len(used) + 1 + int(slot)*2/slots.Count) % 2
			s.moveWholeSlot(at, move%s.config.Operators+1, slot, s.config.NodeNames()[to])
			nodes := s.config.NodeNames()
			f := sim.Fault{Kind: sim.FaultPartitionOneWay, Hosts: nodes[to : to+1], Peers: nodes[1-to : 2-to], For: s.random.Duration(100*time.Millisecond, 3*time.Second)}
			f.At = at + s.random.Duration(length/4, length*3/4)
			s.fault(f)
			if s.random.Chance(400_000) {
				s.fault(sim.Fault{
					At: f.At + s.random.Duration(0, f.For), Kind: sim.FaultKill, Hosts: s.some(nodes[:2], 1, 1), For: s.random.Duration(time.Millisecond, 500*time.Millisecond),
				})
			}
		}
	}).demanding(marks.KeysMoved, marks.KeysInDoubt, marks.KeysDisowned)

// lossPace is the time between two moves of migrate-unknown.
const lossPace = 4 * time.Second

// moveSteadily makes all moves take equally long: messages and disks always take the same time, and each key takes a message of its own, so that there are several
// until a slot has moved. It returns how long that is, and a little more. The first two nodes have the slots, the others decide.
func (s *story) moveSteadily() (length time.Duration) {
	s.keepData()
	s.workload.Pause = 10 * time.Millisecond // so that clients come in every phase too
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

// moveWholeSlot has an operator move a slot to a node key by key, all in one go, as `redis-cli --cluster reshard` does.
func (s *story) moveWholeSlot(at time.Duration, operator int, slot slots.Slot, target string) {
	number, to := fmt.Sprint(slot), "#"+target
	s.orderTo(at, operator, target, "CLUSTER", "SETSLOT", number, "IMPORTING", "#"+ownerName(slot))
	s.orderTo(at, operator, ownerName(slot), "CLUSTER", "SETSLOT", number, "MIGRATING", to)
	s.orderTo(at, operator, ownerName(slot), "MOVEKEYS", number, "@"+target, "10", fmt.Sprint(1+s.random.IntN(1000)))
	s.orderTo(at, operator, target, "CLUSTER", "SETSLOT", number, "NODE", to)
}
