package replication

import (
	"encoding/binary"
	"fmt"
	"time"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/transport"
)

// The messages between the simulated hosts: a kind, then its fields.
const (
	sayReplication byte = iota + 1 // boot (8), a message of a Machine
	sayPropose                     // boot (8), number (8), a command
	sayOutcome                     // number (8), version that applied it (8), a result
	sayState                       // a configuration
	sayAsk                         // version that is known (8)
	sayRequest                     // number (8), r or w, key (1), value
	sayReply                       // number (8), outcome (1), value
)

func say(kind byte, numbers ...uint64) []byte {
	data := []byte{kind}
	for _, n := range numbers {
		data = binary.BigEndian.AppendUint64(data, n)
	}
	return data
}

func number(data []byte, i int) uint64 { return binary.BigEndian.Uint64(data[1+8*i:]) }

const port = 1

// council stands in for the raft group. It is one process that never fails but may be unreachable.
type council struct {
	world    *simulation
	host     *sim.Host
	bus      transport.Bus
	members  []transport.Address
	state    *topology.State
	outcomes map[string][]byte
	joins    int
}

func memberID(i int) wire.NodeID { return wire.NodeID{0: byte(0xa0 + i)} }

var shardID = topology.ShardID{1}

// foundingState has a shard for each member. The first one owns all slots.
func foundingState(members int) *topology.State {
	var specs []topology.ShardSpec
	for i := range members {
		spec := topology.ShardSpec{ID: topology.ShardID{byte(i + 1)}, Epoch: uint64(i + 1), Nodes: []topology.Node{{
			ID: memberID(i), Host: "10.0.0.1", ClientPort: 6379, BusPort: 16379 + uint16(i), Boot: 1,
		}}}
		if i == 0 {
			spec.Slots.AddRange(slots.Range{First: 0, Last: slots.Count - 1})
		}
		specs = append(specs, spec)
	}
	state, err := topology.Build(wire.ClusterID{1}, specs...)
	if err != nil {
		panic(err)
	}
	return state.WithFormat(topology.NewestFormat())
}

func (c *council) NextDeadline() time.Duration {
	if c.joins+1 < len(c.members) {
		return 100 * time.Millisecond * time.Duration(c.joins+1)
	}
	return sim.Never
}

func (c *council) Handle(e sim.Event) {
	switch e.Kind {
	case sim.EventDeadline:
		c.joins++
		c.change("replicate", memberID(c.joins))
		return
	case sim.EventInput:
		c.change(e.Args[0], memberID(int(e.Args[1][0]-'0')))
		return
	}
	switch e.Data[0] {
	case sayAsk:
		if number(e.Data, 0) < c.state.Version {
			c.bus.SendDatagram(e.From, c.state.Append([]byte{sayState}))
		}
	case sayPropose:
		id := fmt.Sprint(e.From, number(e.Data, 0), number(e.Data, 1))
		if c.outcomes[id] == nil {
			command, err := topology.DecodeCommand(e.Data[17:])
			if err != nil {
				panic(err)
			}
			result := c.decide(command)
			c.outcomes[id] = topology.AppendResult(say(sayOutcome, number(e.Data, 1), c.state.Version), result)
		}
		c.bus.SendDatagram(e.From, c.outcomes[id])
	}
}

// change performs an operator's command on a member.
func (c *council) change(what string, id wire.NodeID) {
	shard, _ := c.state.Shard(shardID)
	own, _ := c.state.ShardOf(id)
	switch what {
	case "replicate":
		c.decide(topology.AddMember{Shard: shardID, Epoch: shard.Epoch, Node: id, NodeEpoch: own.Epoch})
	case "detach":
		if own.ID == shardID {
			c.decide(topology.Detach{Node: id, Epoch: own.Epoch, NewShard: topology.ShardID(id)})
		}
	case "bump-epoch":
		c.decide(topology.BumpEpoch{Shard: shardID, Epoch: shard.Epoch})
	}
}

func (c *council) decide(command topology.Command) topology.Result {
	next, result := c.state.Apply(command)
	c.host.Tracef("%v: %v", command, result.Err)
	if next == c.state {
		return result
	}
	if err := next.CheckSuccessor(c.state); err != nil {
		c.host.World().Fail(sim.Violation, "configuration", err.Error())
	}
	if before, _ := c.state.Shard(shardID); command.Kind() == topology.KindReconfigure {
		after, _ := next.Shard(shardID)
		if after.Primary != before.Primary {
			c.world.promotions++
		} else if len(after.InSync) > len(before.InSync) {
			c.world.rejoined++
		}
	}
	c.state = next
	if c.world.slow {
		return result
	}
	for _, member := range c.members {
		c.bus.SendDatagram(member, c.state.Append([]byte{sayState}))
	}
	return result
}
