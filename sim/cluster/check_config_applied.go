package cluster

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/consensus"
	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
)

// Invariant: when a node replies OK to a configuration change, it has applied the change, and in a
// run without faults so have the other members.

// notInForce is how the answer begins that a change was decided, and did not come into force in
// time.
const notInForce = "-ERR The configuration change is committed, but this node has not applied it"

// orderReceived is a connection of an operator, as a node sees it. There is one command on it at a
// time.
type orderReceived struct {
	parser resp.Parser
	input  []byte
	// words are those of the command that has not been answered, nil if there is none.
	words [][]byte
	// since is the configuration that was in force when the command came, at that time of the
	// node's clock.
	since *topology.State
	at    time.Duration
	// executed counts the commands that were executed since, and behind is the configuration that
	// was in force at the second one, which the operator has sent right behind the command; nil if
	// it was not executed yet.
	executed int
	behind   *topology.State
}

// executes notes that a command of an operator is executed.
func (o *orderReceived) executes(state *topology.State) {
	if o.executed++; o.executed == 2 && o.words != nil {
		o.behind = state
	}
}

// receive notes what operators want of the node.
func (d *driver) receive(event core.Event) {
	switch e := event.(type) {
	case *core.ClientOpened:
		delete(d.received, e.Client)
		if isOperatorAddress(e.Remote.Addr()) {
			if d.received == nil {
				d.received = map[core.ClientID]*orderReceived{}
			}
			d.received[e.Client] = &orderReceived{}
		}
	case *core.ClientBatch:
		for i := range e.Inputs {
			// else it is the rest of what was sent right behind the command
			if o := d.received[e.Inputs[i].Client]; o != nil && o.words == nil {
				o.input = append(o.input, e.Inputs[i].Bytes...)
				if words, size, err := o.parser.Next(o.input); err == nil && size > 0 {
					*o = orderReceived{words: words, since: d.node.State(), at: d.host.Now()}
				}
			}
		}
	}
}

// checkInForceByNow checks that a node which says that a change of the configuration is made has it
// in force: whoever is told OK may ask the node next. Others may have changed it again since, so it
// must have been so in some version from the command on.
func (d *driver) checkInForceByNow(effect *core.Effect) error {
	o := d.received[effect.Client]
	if o == nil || o.words == nil || effect.Kind != core.Reply && effect.Kind != core.ReplyAndDrain {
		return nil
	}
	words, since, now := o.words, o.since, d.node.State()
	o.words = nil
	if patience := d.host.Now() - o.at; bytes.HasPrefix(effect.Bytes, []byte(notInForce)) && patience < consensus.DefaultConfig().ProposalTimeout {
		return fmt.Errorf("%s gives up %q after %v: what is decided comes into force in time", d.host.Name(), bytes.Join(words, []byte(" ")), patience)
	}
	made := d.wanted(words, effect.Bytes)
	if made == nil {
		return nil
	}
	if err := d.checkInForceAt(now, since, made); err != nil {
		return fmt.Errorf("%s answers %q to %q, and %w", d.host.Name(), effect.Bytes, bytes.Join(words, []byte(" ")), err)
	}
	// which concerns two nodes only
	if !strings.EqualFold(string(words[min(3, len(words)-1)]), "MIGRATING") {
		if err := d.checkSpread(o, made); err != nil {
			return fmt.Errorf("%s answers %q to %q, and %w", d.host.Name(), effect.Bytes, bytes.Join(words, []byte(" ")), err)
		}
	}
	if o.behind == nil {
		return nil
	}
	if err := d.checkInForceAt(o.behind, since, made); err != nil {
		return fmt.Errorf("%s has executed the command behind %q too early: it %w", d.host.Name(), bytes.Join(words, []byte(" ")), err)
	}
	return nil
}

// checkInForceAt checks that what a command asked for was so in some version from the one that was
// in force when it came up to a given one.
func (d *driver) checkInForceAt(now, since *topology.State, made func(*topology.State) bool) error {
	if nameOf(since) != nameOf(now) || made(now) {
		return nil
	}
	for version := since.Version; version < now.Version; version++ {
		between := d.cluster.agreements.contents[versionName{nameOf(now), version}].state
		// nobody has had it in force between two Steps, so that it was not seen
		if between == nil || made(between) {
			return nil
		}
	}
	return fmt.Errorf("has version %d in force, in which that is not so", now.Version)
}

// wanted returns whether a configuration has what a command asks for, nil if the reply does not say
// that this is so.
func (d *driver) wanted(words [][]byte, reply []byte) func(*topology.State) bool {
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
			return strconv.FormatUint(own(state).Epoch, 10) == strings.TrimSpace(epoch)
		}
	}
	if !bytes.HasPrefix(reply, []byte("+OK")) {
		return nil
	}
	switch name {
	case "ADDSLOTS", "ADDSLOTSRANGE":
		named := slotsNamed(words)
		return func(state *topology.State) bool { return named.Subtract(state.SlotsOf(own(state).ID)).Empty() }
	case "DELSLOTS", "DELSLOTSRANGE": // a node speaks for its own slots, and a replica has none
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
		return wantedOfSlot(words[2:], own)
	}
	return nil
}

// wantedOfSlot does that for SETSLOT.
func wantedOfSlot(words [][]byte, own func(*topology.State) topology.Shard) func(*topology.State) bool {
	number, _ := strconv.Atoi(string(words[0]))
	slot := slots.Slot(number)
	shardOf := func(state *topology.State) topology.ShardID {
		at := slices.IndexFunc(state.Nodes(), func(n topology.Node) bool { return n.ID.String() == string(words[2]) })
		if at < 0 {
			return topology.ShardID{}
		}
		return state.Nodes()[at].Shard
	}
	switch strings.ToUpper(string(words[1])) {
	case "NODE":
		return func(state *topology.State) bool {
			owner, _ := state.Owner(slot)
			return owner.ID == shardOf(state)
		}
	case "MIGRATING":
		return func(state *topology.State) bool {
			mark, _ := state.MarkOf(slot)
			return mark.Target == shardOf(state)
		}
	case "STABLE": // a node that has no part in the slot's way has nothing to end
		return func(state *topology.State) bool {
			mark, marked := state.MarkOf(slot)
			return !marked || mark.Source != own(state).ID && mark.Target != own(state).ID
		}
	}
	return nil
}

// spreadTime is how long the answer to a change is kept for the other members at least, where one
// of them does not say that it has it.
const spreadTime = 700 * time.Millisecond

// checkSpread checks that the members have a change in force when a node says that it is made:
// whoever is told OK may ask another node next. A node waits for long, but not for ever, and for
// one that was silent not again, so this holds only as long as nothing disturbs the nodes and each
// change is answered soon. Nor does it hold for those who were told to leave: they may be on their
// way back.
func (d *driver) checkSpread(o *orderReceived, made func(*topology.State) bool) error {
	c := d.cluster
	now := d.node.State()
	if c.unhurried || !c.faultless() || made(o.since) || nameOf(o.since) != nameOf(now) {
		return nil
	}
	version := o.since.Version + 1
	for ; version < now.Version; version++ {
		between := d.cluster.agreements.contents[versionName{nameOf(now), version}].state
		if between == nil || made(between) {
			break
		}
	}
	if c.World.Now()-d.watched.installedAt(version) >= spreadTime {
		c.unhurried = true
		return nil
	}
	for i, other := range c.nodes {
		if other == nil || other.node == nil || c.apart[i] || nameOf(other.node.State()) != nameOf(now) || d.node.Health(c.ids[i]) != topology.Alive {
			continue
		}
		if has := other.node.State().Version; has < version {
			return fmt.Errorf("%s has version %d in force, in which that is not so before %d", c.hosts[i].Name(), has, version)
		}
	}
	return nil
}

// installed is when a configuration came into force at a node.
type installed struct {
	version uint64
	at      time.Duration
}

// installedAt returns when a version came into force at the node, or a later one that has brought
// it along.
func (w *watched) installedAt(version uint64) time.Duration {
	for _, i := range w.installed {
		if i.version >= version {
			return i.at
		}
	}
	return 0
}
