package scenarios

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster"
)

// An episode is some commands and faults that belong together, and that independent draws would
// almost never combine. It is drawn before the run, by an episodeFunc that calls the methods in
// this file. The files episodes_*.go have those functions, by subject.
//
// An episode names a node by its number, or by the role that it will have then, such as "primary-3"
// for the primary of node-3's shard, or "owner-866" and "other-866" for the ends of a migration.
type episode struct {
	*builder
	source *random.Stream
	// operator sends the commands, each after the reply to the one before.
	operator int
	// at is the time of the next command or fault.
	at time.Duration
	// aim, if set, makes each command or fault wait for a mark; see after.
	aim []string
}

// An episodeFunc draws an episode. It may also adapt the cluster and the workload to it.
type episodeFunc = func(*episode)

// firstEpisode returns an episode of the first operator, which draws from the scenario's stream.
func (s *builder) firstEpisode() *episode { return &episode{builder: s, source: s.random, operator: 1} }

// newEpisode returns an episode with a stream and an operator of its own, so that its commands do
// not queue up behind those of other episodes.
func (s *builder) newEpisode(name string) *episode {
	return &episode{builder: s, source: s.stream(name), operator: s.config.Operators + 1}
}

// every draws an episode at random times, with the given mean pause before each.
func every(pause time.Duration, draw episodeFunc) episodeFunc {
	return func(e *episode) {
		for at := e.source.Exponential(pause); at < e.options.Duration; at += e.source.Exponential(pause) {
			draw(e.when(at))
		}
	}
}

// inTurn draws an episode again and again, and leaves time in between for the shards to get back in
// sync. The episode must advance its time to the end of its faults.
func inTurn(draw episodeFunc) episodeFunc {
	return func(e *episode) {
		for e.at = e.between(6*time.Second, 9*time.Second); e.at < e.options.Duration; e.at += e.between(5*time.Second, 9*time.Second) {
			draw(e)
		}
	}
}

// byEach draws an episode for each operator.
func byEach(draw episodeFunc) episodeFunc {
	return func(e *episode) {
		for i := range e.config.Operators {
			draw(e.by(i + 1))
		}
	}
}

// by returns a copy of the episode in which another operator sends the commands.
func (e *episode) by(operator int) *episode {
	other := *e
	other.operator = operator
	return &other
}

// rival returns a copy whose commands do not wait for those of the episode.
func (e *episode) rival() *episode { return e.by(e.operator + 1) }

// when returns a copy of the episode at another time.
func (e *episode) when(at time.Duration) *episode {
	other := *e
	other.at = at
	return &other
}

// after returns a copy whose commands and injected faults each wait until some node hits the mark,
// and then for the delay. In their names of nodes, "marked" stands for that node's number.
func (e *episode) after(mark marks.Mark, delay time.Duration) *episode {
	other := *e
	other.aim = []string{afterWord, mark.String(), delay.String()}
	return &other
}

// afterWord begins an input that waits for a mark.
const afterWord = "after"

// wait lets up to the given time pass, which is scaled.
func (e *episode) wait(most time.Duration) { e.at += e.between(0, e.scale(most)) }

// ask gives a client an input.
func (e *episode) ask(client string, args ...string) {
	e.plan.Inputs = append(e.plan.Inputs, sim.Input{At: e.at, Host: client, Args: slices.Concat(e.aim, args)})
}

// send makes the operator send a command to a node.
func (e *episode) send(node string, words ...string) {
	e.config.Operators = max(e.config.Operators, e.operator)
	e.ask(fmt.Sprint("operator-", e.operator), append([]string{node}, words...)...)
}

// configure changes a setting of a node until it restarts.
func (e *episode) configure(node, name, value string) { e.send(node, "CONFIG", "SET", name, value) }

// meet sends CLUSTER MEET to a node, with the address of another.
func (e *episode) meet(node, other string) {
	e.send(node, "CLUSTER", "MEET", "@"+other, fmt.Sprint(cluster.ClientPort))
}

// migrate begins an atomic migration of a slot.
func (e *episode) migrate(slot, target string) {
	e.send("owner-"+slot, "CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", slot, slot, "NODE", "#"+target)
}

// setSlot sends CLUSTER SETSLOT to a node.
func (e *episode) setSlot(node, slot string, words ...string) {
	e.send(node, append([]string{"CLUSTER", "SETSLOT", slot}, words...)...)
}

// faultWord begins the operator's command that injects a fault.
const faultWord = "FAULT"

// strike makes the operator inject a fault into a node or a shard. Unlike schedule, it accepts a
// role and can be aimed.
func (e *episode) strike(target string, f sim.Fault) {
	f.For = f.For.Round(time.Millisecond)
	f.Hosts = []string{"any"}
	words := slices.DeleteFunc(strings.Fields(f.String()), func(word string) bool { return word == "hosts=any" })
	words[0] = faultWord // instead of the time
	e.send(target, words...)
}

// inject is strike for a fault of up to the given length, which is scaled.
func (e *episode) inject(target string, kind sim.FaultKind, most time.Duration) {
	f := sim.Fault{Kind: kind, For: e.scale(e.between(most/4, most))}
	if kind == sim.FaultSlow {
		f.Amount = int64(time.Millisecond)
	}
	e.strike(target, f)
}

// schedule adds a fault of the named hosts to the plan, and returns when it ends.
func (e *episode) schedule(kind sim.FaultKind, hosts []string, length time.Duration) (end time.Duration) {
	e.fault(sim.Fault{At: e.at, Kind: kind, Hosts: hosts, For: length})
	return e.at + length
}

// pointFor returns a fault that activates a buggify point.
func pointFor(point marks.Point, length time.Duration) sim.Fault {
	return sim.Fault{Kind: sim.FaultPoint, Point: point.String(), Amount: random.Million, For: length}
}

// lostMessages returns a fault that loses the messages of one protocol, such as "raft".
func lostMessages(protocol string, length time.Duration) sim.Fault {
	return sim.Fault{Kind: sim.FaultPoint, Point: "lost-" + protocol, Amount: random.Million, For: length}
}

// quickRestart returns a fault after which a node is back before its peers have noticed.
func quickRestart(kind sim.FaultKind) sim.Fault { return sim.Fault{Kind: kind, For: time.Millisecond} }

// between draws a duration.
func (e *episode) between(shortest, longest time.Duration) time.Duration {
	return e.source.Duration(shortest, longest)
}

// pick returns between low and high distinct elements of all, in their original order.
func (e *episode) pick(all []string, low, high int) (some []string) {
	count := min(low+e.source.IntN(max(high-low, 0)+1), len(all))
	order := slices.Clone(all)
	e.source.Shuffle(len(order), func(i, j int) { order[i], order[j] = order[j], order[i] })
	return without(all, order[count:])
}

// nodeName returns the name of the node with a number.
func nodeName(number int) string { return fmt.Sprint("node-", number) }

// any returns the name of a random node's role, such as "replica-3".
func (e *episode) any(role string) string {
	return fmt.Sprintf("%s-%d", role, 1+e.source.IntN(len(e.config.Nodes)))
}

// anyClient returns the name of a random client.
func (e *episode) anyClient() string { return oneOf(e.source, e.config.ClientNames()...) }

// shardMembers returns names for the primary and a replica of a random shard.
func (e *episode) shardMembers() (primary, replica string) {
	node := 1 + e.source.IntN(len(e.config.Nodes))
	return fmt.Sprintf("primary-%d", node), fmt.Sprintf("replica-%d", node)
}

// slot returns a slot that clients use, and a name for its owner.
func (e *episode) slot() (number, owner string) {
	single, shared := e.workload.Slots()
	number = fmt.Sprint(oneOf(e.source, slices.Concat(single, shared, shared)...))
	return number, "owner-" + number
}

// anyTime returns a copy of the episode at a random time in the first part of the run, which is
// given in percent.
func (e *episode) anyTime(percent time.Duration) *episode {
	return e.when(e.between(0, e.options.Duration*percent/100))
}
