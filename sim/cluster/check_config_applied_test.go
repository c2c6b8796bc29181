package cluster

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
)

// A node that replies OK to a change must have applied it.
func TestAChangeThatIsAcknowledgedTooEarlyIsFound(t *testing.T) {
	config, plan := smallRun(3)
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
		order := &receivedCommand{since: d.node.State()}
		for _, word := range words {
			order.words = append(order.words, []byte(word))
		}
		d.received = map[core.ClientID]*receivedCommand{7: order}
		err := d.checkAppliedOnReply(&core.Effect{Kind: core.Reply, Client: 7, Bytes: []byte(example.reply + "\r\n")})
		if (err == nil) != example.so {
			t.Errorf("%s, %s: %v", example.command, example.reply, err)
		}
	}
}

// A command pipelined after a change must see the change, even if it arrives in pieces.
func TestACommandThatOvertakesAChangeIsFound(t *testing.T) {
	config, plan := smallRun(3)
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
		err := d.checkAppliedOnReply(&core.Effect{Kind: core.Reply, Client: 7, Bytes: []byte("+OK\r\n")})
		if early := behind == without; early != (err != nil) {
			t.Errorf("pipelined command executed too early %v, check returned %v", early, err)
		}
	}
}

// A command may close only a migration that its proposer knew of, and each command of a batch must
// match its epoch.
func TestStaleProposalsAreFound(t *testing.T) {
	config, plan := smallRun(3)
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
	if check, err := checkChange(transfer, marked, moved, nil); err != nil {
		t.Errorf("%s: %v", check, err)
	}
	transfer.Version = state.Version
	if check, err := checkChange(transfer, marked, moved, nil); check != "expected epoch" || err == nil || !strings.Contains(err.Error(), "ends a migration of slot 5") {
		t.Errorf("an old proposal ended a newer migration: %s: %v", check, err)
	}
	voters := topology.SetVoters{Epoch: state.VotersEpoch() + 1, Voters: state.Voters()}
	if _, err := checkChange(voters, state, moved, nil); err == nil {
		t.Error("voters proposed for another voter epoch were not reported")
	}
	bump := topology.BumpEpoch{Shard: source.ID, Epoch: source.Epoch}
	batch := topology.Batch{Commands: []topology.Command{bump, topology.AddSlots{Shard: target.ID, Epoch: target.Epoch}}}
	if _, err := checkChange(batch, state, moved, nil); err != nil {
		t.Error(err)
	}
}
