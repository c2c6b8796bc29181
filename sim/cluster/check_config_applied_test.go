package cluster

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
)

// A node that says OK to a change must have it in force.
func TestAChangeThatIsAcknowledgedTooEarlyIsFound(t *testing.T) {
	config, plan := small(3)
	c, err := New(config, plan)
	if err != nil {
		t.Fatal(err)
	}
	c.chaos()
	d := c.nodes[0]
	other, self := c.ids[1].String(), c.ids[0].String()
	for _, example := range []struct {
		command, reply string
		so             bool
	}{
		{"CLUSTER ADDSLOTS 0 1", "+OK", true},
		{"CLUSTER ADDSLOTS 0 16383", "+OK", false},
		{"CLUSTER ADDSLOTSRANGE 0 16383", "+OK", false},
		{"CLUSTER ADDSLOTSRANGE 0 16383", "-ERR no", true},
		{"CLUSTER DELSLOTS 0", "+OK", false},
		{"CLUSTER FORGET " + other, "+OK", false},
		{"CLUSTER FORGET " + strings.Repeat("0", 40), "+OK", true},
		{"CLUSTER SETSLOT 0 NODE " + self, "+OK", true},
		{"CLUSTER SETSLOT 0 NODE " + other, "+OK", false},
		{"CLUSTER SETSLOT 0 MIGRATING " + other, "+OK", false},
		{"CLUSTER SETSLOT 0 STABLE", "+OK", true},
		{"CLUSTER BUMPEPOCH", "+BUMPED 999", false},
		{"CLUSTER MEET 10.0.0.1 7000", "+OK", true},
		{"SET k v", "+OK", true},
	} {
		words := strings.Fields(example.command)
		order := &orderReceived{since: d.node.State()}
		for _, word := range words {
			order.words = append(order.words, []byte(word))
		}
		d.received = map[core.ClientID]*orderReceived{7: order}
		err := d.checkInForceByNow(&core.Effect{Kind: core.Reply, Client: 7, Bytes: []byte(example.reply + "\r\n")})
		if (err == nil) != example.so {
			t.Errorf("%s, %s: %v", example.command, example.reply, err)
		}
	}
}

// A command that was sent right behind a change, and may come in pieces, must find the change in
// force.
func TestACommandThatOvertakesAChangeIsFound(t *testing.T) {
	config, plan := small(3)
	c, err := New(config, plan)
	if err != nil {
		t.Fatal(err)
	}
	c.chaos()
	d := c.nodes[0]
	now := d.node.State()
	shard, _ := now.ShardOf(d.node.ID())
	var slot slots.Set
	slot.Add(0)
	without, result := now.Apply(topology.DeleteSlots{Shard: shard.ID, Epoch: shard.Epoch, Slots: slot})
	if result.Err != nil {
		t.Fatal(result.Err)
	}
	for _, behind := range []*topology.State{now, without} {
		d.receive(&core.ClientOpened{Client: 7, Remote: netip.AddrPortFrom(operatorAddress(1), 1)})
		order := d.received[7]
		for _, piece := range []string{"CLUSTER ADDSL", "OTS 0\r\nPI", "NG\r\n"} {
			d.receive(&core.ClientBatch{Inputs: []core.ClientInput{{Client: 7, Bytes: []byte(piece)}}})
		}
		order.since = without
		order.executes(without)
		order.executes(behind)
		err := d.checkInForceByNow(&core.Effect{Kind: core.Reply, Client: 7, Bytes: []byte("+OK\r\n")})
		if early := behind == without; early != (err != nil) {
			t.Errorf("the command behind was executed too early: %v, and the check says %v", early, err)
		}
	}
}

// Whoever ends a slot's way must have known of that way, and each command of a batch is held to
// what it was made for.
func TestCommandsMadeForSomethingElseAreFound(t *testing.T) {
	config, plan := small(3)
	c, err := New(config, plan)
	if err != nil {
		t.Fatal(err)
	}
	state := mustBuild(t, c)
	source, target := state.Shards()[0], state.Shards()[1]
	var slot slots.Set
	slot.Add(5)
	marked, result := state.Apply(topology.MarkMigrating{Source: source.ID, Epoch: source.Epoch, Target: target.ID, Slots: slot})
	if result.Err != nil {
		t.Fatal(result.Err)
	}
	transfer := topology.TransferSlots{
		Source: source.ID, SourceEpoch: source.Epoch, Target: target.ID, TargetEpoch: target.Epoch, Version: marked.Version, Slots: slot,
	}
	moved, result := marked.Apply(transfer)
	if result.Err != nil {
		t.Fatal(result.Err)
	}
	if check, err := checkDecision(transfer, marked, moved, nil); err != nil {
		t.Errorf("%s: %v", check, err)
	}
	transfer.Version = state.Version
	if check, err := checkDecision(transfer, marked, moved, nil); check != "expected epoch" || err == nil || !strings.Contains(err.Error(), "ends the way of slot 5") {
		t.Errorf("an old proposal ends a younger way: %s: %v", check, err)
	}
	voters := topology.SetVoters{Epoch: state.VotersEpoch() + 1, Voters: state.Voters()}
	if _, err := checkDecision(voters, state, moved, nil); err == nil {
		t.Error("voters chosen for another change are not found")
	}
	bump := topology.BumpEpoch{Shard: source.ID, Epoch: source.Epoch}
	batch := topology.Batch{Commands: []topology.Command{bump, topology.AddSlots{Shard: target.ID, Epoch: target.Epoch}}}
	if _, err := checkDecision(batch, state, moved, nil); err != nil {
		t.Error(err)
	}
}
