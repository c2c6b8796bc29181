package cluster

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
)

// Invariant: when a node replies OK to a configuration change, it has applied the change, and in a
// run without faults so have the other members.

// notAppliedError begins the error for a change that was committed but not applied in time.
const notAppliedError = "-ERR The configuration change is committed, but this node has not applied it"

// receivedCommand is the node's side of an operator's connection, which has one command in flight
// at a time.
type receivedCommand struct {
	parser resp.Parser
	input  []byte
	// words is the unanswered command, or nil.
	words [][]byte
	// since is the node's configuration when the command arrived.
	since *topology.State
	// at is the time of arrival, by the node's clock.
	at time.Duration
	// executed counts the commands executed since then.
	executed int
	// atNext is the node's configuration when it executed the command pipelined after this one, or
	// nil.
	atNext *topology.State
}

// executes records the execution of a command on the connection.
func (o *receivedCommand) executes(state *topology.State) {
	if o.executed++; o.executed == 2 && o.words != nil {
		o.atNext = state
	}
}

// receive parses the commands that operators send to the node.
func (d *driver) receive(event core.Event) {
	switch e := event.(type) {
	case *core.ClientOpened:
		delete(d.received, e.Client)
		if isOperatorAddress(e.Remote.Addr()) {
			if d.received == nil {
				d.received = map[core.ClientID]*receivedCommand{}
			}
			d.received[e.Client] = &receivedCommand{}
		}
	case *core.ClientBatch:
		for i := range e.Inputs {
			// otherwise these bytes belong to the pipelined command
			if o := d.received[e.Inputs[i].Client]; o != nil && o.words == nil {
				o.input = append(o.input, e.Inputs[i].Bytes...)
				if words, size, err := o.parser.Next(o.input); err == nil && size > 0 {
					*o = receivedCommand{words: words, since: d.node.State(), at: d.host.Now()}
				}
			}
		}
	}
}

// checkAppliedOnReply checks that a node has applied a change when it replies OK, because the
// operator may query the node next. A later change may have reverted it, so it need only hold in
// some version since the command arrived.
func (d *driver) checkAppliedOnReply(effect *core.Effect) error {
	o := d.received[effect.Client]
	if o == nil || o.words == nil || effect.Kind != core.Reply && effect.Kind != core.ReplyAndDrain {
		return nil
	}
	words, since, now := o.words, o.since, d.node.State()
	o.words = nil
	if timeout := d.host.Now() - o.at; bytes.HasPrefix(effect.Bytes, []byte(notAppliedError)) &&
		timeout < d.cluster.nodeOptions(d.index).Consensus.ProposalTimeout {
		return fmt.Errorf("%s gave up on %q after only %v, although the change was committed", d.host.Name(), bytes.Join(words, []byte(" ")), timeout)
	}
	satisfied := d.requestedState(words, effect.Bytes, since)
	if satisfied == nil {
		return nil
	}
	if err := d.checkAppliedBetween(now, since, satisfied); err != nil {
		return fmt.Errorf("%s replied %q to %q, but %w", d.host.Name(), effect.Bytes, bytes.Join(words, []byte(" ")), err)
	}
	// MIGRATING concerns only two nodes
	if !strings.EqualFold(string(words[min(3, len(words)-1)]), "MIGRATING") {
		if err := d.checkPropagated(o, satisfied); err != nil {
			return fmt.Errorf("%s replied %q to %q, but %w", d.host.Name(), effect.Bytes, bytes.Join(words, []byte(" ")), err)
		}
	}
	if o.atNext == nil {
		return nil
	}
	if err := d.checkAppliedBetween(o.atNext, since, satisfied); err != nil {
		return fmt.Errorf("%s executed the command after %q too early: %w", d.host.Name(), bytes.Join(words, []byte(" ")), err)
	}
	return nil
}

// checkAppliedBetween checks that satisfied is true in some version from since to now.
func (d *driver) checkAppliedBetween(now, since *topology.State, satisfied func(*topology.State) bool) error {
	if groupOf(since) != groupOf(now) || satisfied(now) {
		return nil
	}
	for version := since.Version; version < now.Version; version++ {
		between := d.cluster.agreements.versions[versionName{groupOf(now), version}].state
		// nil: no node had this version at the end of a step, so it is unknown
		if between == nil || satisfied(between) {
			return nil
		}
	}
	return fmt.Errorf("its configuration version %d lacks the change", now.Version)
}

// requestedState returns a predicate for the state that a command requests, or nil if the reply
// does not promise it. since is the configuration in which the command arrived.
func (d *driver) requestedState(words [][]byte, reply []byte, since *topology.State) func(*topology.State) bool {
	if len(words) < 2 || !strings.EqualFold(string(words[0]), "CLUSTER") {
		return nil
	}
	own := func(state *topology.State) topology.Shard {
		shard, _ := state.ShardOf(d.node.ID())
		return shard
	}
	name := strings.ToUpper(string(words[1]))
	if epoch, bumped := strings.CutPrefix(string(reply), "+BUMPED "); bumped {
		return func(state *topology.State) bool {
			// CLUSTER REPLICATE may have moved the node to another shard in the meantime
			return slices.ContainsFunc(state.Shards(), func(s topology.Shard) bool { return strconv.FormatUint(s.Epoch, 10) == strings.TrimSpace(epoch) })
		}
	}
	if !bytes.HasPrefix(reply, []byte("+OK")) {
		return nil
	}
	switch name {
	case "ADDSLOTS", "ADDSLOTSRANGE":
		named, shards := slotsNamed(words), d.shardsSince(since, d.node.ID().String())
		return func(state *topology.State) bool {
			return slices.ContainsFunc(shards, func(id topology.ShardID) bool { return named.Subtract(state.SlotsOf(id)).Empty() })
		}
	case "DELSLOTS", "DELSLOTSRANGE": // a node removes only its own slots, and a replica has none
		named := slotsNamed(words)
		return func(state *topology.State) bool {
			shard := own(state)
			return shard.Primary != d.node.ID() || !named.Overlaps(state.SlotsOf(shard.ID))
		}
	case "FORGET":
		return func(state *topology.State) bool {
			return !slices.ContainsFunc(state.Nodes(), func(n topology.Node) bool { return n.ID.String() == string(words[2]) })
		}
	case "SETSLOT":
		return requestedSlotState(words[2:], own, d.shardsSince(since, string(words[min(4, len(words)-1)])))
	}
	return nil
}

// shardsSince returns the shards that the node with this ID has been in from since until now. A
// command applies to the shard that the node was in when the command was executed, although
// CLUSTER REPLICATE may move the node before the change commits.
func (d *driver) shardsSince(since *topology.State, id string) (shards []topology.ShardID) {
	now := d.node.State()
	states := []*topology.State{since, now}
	for version := since.Version + 1; version < now.Version; version++ {
		if between := d.cluster.agreements.versions[versionName{groupOf(now), version}].state; between != nil {
			states = append(states, between)
		}
	}
	for _, state := range states {
		if at := slices.IndexFunc(state.Nodes(), func(n topology.Node) bool { return n.ID.String() == id }); at >= 0 {
			shards = append(shards, state.Nodes()[at].Shard)
		}
	}
	return shards
}

// requestedSlotState is requestedState for SETSLOT. named are the shards of the node that it names.
func requestedSlotState(words [][]byte, own func(*topology.State) topology.Shard, named []topology.ShardID) func(*topology.State) bool {
	number, _ := strconv.Atoi(string(words[0]))
	slot := slots.Slot(number)
	switch strings.ToUpper(string(words[1])) {
	case "NODE":
		return func(state *topology.State) bool {
			owner, _ := state.Owner(slot)
			return slices.Contains(named, owner.ID)
		}
	case "MIGRATING":
		return func(state *topology.State) bool {
			open, _ := state.OpenSlotOf(slot)
			return slices.Contains(named, open.Target)
		}
	case "STABLE": // it has no effect on a node outside the migration
		return func(state *topology.State) bool {
			open, isOpen := state.OpenSlotOf(slot)
			return !isOpen || open.Source != own(state).ID && open.Target != own(state).ID
		}
	}
	return nil
}

// propagationWait is the minimum time for which a node holds its reply to a change while a member
// has not confirmed it.
const propagationWait = 700 * time.Millisecond

// checkPropagated checks that all members have applied a change when a node replies OK, because the
// operator may query another node next. A node's wait is limited, and it does not wait again for a
// member that timed out. The check therefore applies only without faults, and only while every
// change has been answered in time. Leaving nodes are exempt, because they may be rejoining.
func (d *driver) checkPropagated(o *receivedCommand, satisfied func(*topology.State) bool) error {
	c := d.cluster
	now := d.node.State()
	if c.propagationTimedOut || !c.faultless() || satisfied(o.since) || groupOf(o.since) != groupOf(now) {
		return nil
	}
	version := o.since.Version + 1
	for ; version < now.Version; version++ {
		between := d.cluster.agreements.versions[versionName{groupOf(now), version}].state
		if between == nil || satisfied(between) {
			break
		}
	}
	if c.World.Now()-d.observed.appliedAt(version) >= propagationWait {
		c.propagationTimedOut = true
		return nil
	}
	for i, other := range c.nodes {
		if other == nil || other.node == nil || c.leaving[i] || groupOf(other.node.State()) != groupOf(now) || d.node.Health(c.ids[i]) != topology.Alive {
			continue
		}
		if has := other.node.State().Version; has < version {
			return fmt.Errorf("%s has configuration version %d, and the change needs version %d", c.hosts[i].Name(), has, version)
		}
	}
	return nil
}

// appliedVersion records when a node applied a configuration.
type appliedVersion struct {
	version uint64
	at      time.Duration
}

// appliedAt returns when the node applied version, or a later one that includes it.
func (w *observedConfig) appliedAt(version uint64) time.Duration {
	for _, i := range w.applied {
		if i.version >= version {
			return i.at
		}
	}
	return 0
}
