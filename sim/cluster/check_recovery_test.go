package cluster

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/linearizability"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
)

// fakeBoot is one boot of a node whose ledger and data the test builds.
type fakeBoot struct {
	ledger
	data *keyspace.Space
	last uint64
}

// begin starts a boot with the data that an earlier one had at record.
func begin(t *testing.T, before *ledger, record uint64) *fakeBoot {
	t.Helper()
	boot := before.of(record)
	base, err := boot.replay(boot.ends(record)[0].offset)
	if err != nil {
		t.Fatal(err)
	}
	trail := logTrail{checkpoints: []checkpoint{{record, 0}}, before: before}
	h := &fakeBoot{ledger: ledger{Ledger: facts.Ledger{Base: base}, logTrail: trail}, last: record}
	h.data = h.dataAt(t, record)
	return h
}

func firstBoot() *fakeBoot {
	return &fakeBoot{ledger: ledger{logTrail: logTrail{checkpoints: []checkpoint{{}}}}, data: keyspace.New(1)}
}

// set simulates a step that sets a key and writes the given number of records.
func (h *fakeBoot) set(key, value string, records uint64) {
	h.step([]keyspace.Mutation{setMutation(key, value)}, records)
}

func (h *fakeBoot) step(mutations []keyspace.Mutation, records uint64) {
	for _, e := range mutations {
		h.Add(&e)
		h.data.Apply(e)
	}
	h.last += records
	h.addCheckpoint(h.last, h.Len())
}

func setMutation(key, value string) keyspace.Mutation {
	return keyspace.Mutation{Kind: keyspace.Set, Slot: slots.Of([]byte(key)), Key: []byte(key), Value: []byte(value)}
}

// dataAt returns the data as of a record.
func (h *fakeBoot) dataAt(t *testing.T, record uint64) *keyspace.Space {
	t.Helper()
	data := keyspace.New(1)
	held, err := h.replay(h.ends(record)[0].offset)
	if err != nil {
		t.Fatal(err)
	}
	for _, key := range held.Differences(nil) {
		e := setMutation(key, held[key].Text(0))
		e.ExpireAt = held[key].ExpireAt
		data.Apply(e)
	}
	return data
}

// Wherever the log ends, only the data of that record match, not those of an adjacent one.
func TestOnlyTheDataOfTheLastRecordAreRight(t *testing.T) {
	source, boot := random.New(7), firstBoot()
	for range 400 {
		var mutations []keyspace.Mutation
		for range source.IntN(3) {
			mutations = append(mutations, randomMutation(source))
		}
		boot.step(mutations, uint64(min(len(mutations), 1)))
	}
	for record := uint64(0); record <= boot.last; record++ {
		found, kept, _, err := boot.match(record, nil, boot.dataAt(t, record))
		if err != nil || found != &boot.ledger || kept != boot.ends(record)[0].offset {
			t.Fatalf("record %d: %v", record, err)
		}
		for _, other := range []uint64{max(record, 1) - 1, min(record+1, boot.last)} {
			// this usually tells them apart
			sameSize := boot.dataAt(t, record).Len() == boot.dataAt(t, other).Len()
			if _, _, _, err := boot.match(record, nil, boot.dataAt(t, other)); err == nil && !sameSize {
				t.Fatalf("record %d matched the data of record %d", record, other)
			}
		}
	}
	if _, _, _, err := boot.match(boot.last+1, nil, boot.data); err == nil {
		t.Error("an unwritten record matched")
	}
}

// If a step writes several records, any of them may hold its mutations.
func TestALogCanEndWithinAStep(t *testing.T) {
	boot := firstBoot()
	boot.set("a", "1", 1)
	boot.set("a", "2", 3)
	boot.set("a", "3", 1)
	for record, want := range map[uint64]string{1: "1", 2: "12", 3: "12", 4: "2", 5: "3"} {
		for _, value := range []string{"1", "2", "3"} {
			data := keyspace.New(1)
			data.Apply(setMutation("a", value))
			_, _, _, err := boot.match(record, nil, data)
			if may := strings.Contains(want, value); may != (err == nil) {
				t.Errorf("record %d with %q: %v", record, value, err)
			}
		}
	}
}

// A script may span several records. Until the last one, neither a restart nor a client sees any of
// it.
func TestALogCanEndWithinAScript(t *testing.T) {
	boot := firstBoot()
	boot.set("a", "1", 1)
	boot.set("a", "2", 1)
	boot.wrote(2, false)
	boot.set("a", "3", 1)
	boot.wrote(3, false)
	check := func(wants map[uint64]string) {
		t.Helper()
		for record, want := range wants {
			for _, value := range []string{"1", "2", "3", "4"} {
				data := keyspace.New(1)
				data.Apply(setMutation("a", value))
				if _, _, _, err := boot.match(record, nil, data); (value == want) != (err == nil) {
					t.Errorf("record %d with %q: %v", record, value, err)
				}
			}
		}
	}
	check(map[uint64]string{1: "1", 2: "1", 3: "1", 4: ""})
	if boot.commit(3); boot.committed != boot.ends(1)[0].offset {
		t.Errorf("clients may see %d bytes of mutations during a script", boot.committed)
	}
	boot.set("a", "4", 1)
	boot.wrote(4, true)
	check(map[uint64]string{1: "1", 2: "1", 3: "1", 4: "4"})
	if boot.commit(4); boot.committed != boot.Len() {
		t.Errorf("clients may see %d bytes of mutations after a script, want %d", boot.committed, boot.Len())
	}
}

// While a log has failed, data change without records. On reopening all records are written at
// once, and the log may end with any of them.
func TestALogThatWasReopenedCanEndAnywhere(t *testing.T) {
	boot := firstBoot()
	boot.set("a", "1", 1)
	boot.set("a", "2", 0)
	boot.set("a", "3", 0)
	boot.step(nil, 2)
	for record, want := range map[uint64]string{1: "1", 2: "123", 3: "3"} {
		for _, value := range []string{"1", "2", "3"} {
			data := keyspace.New(1)
			data.Apply(setMutation("a", value))
			_, _, _, err := boot.match(record, nil, data)
			if may := strings.Contains(want, value); may != (err == nil) {
				t.Errorf("record %d with %q: %v", record, value, err)
			}
		}
	}
}

// A disk may lose records of an earlier boot.
func TestALogCanEndInAnEarlierBoot(t *testing.T) {
	first := firstBoot()
	first.set("a", "1", 1)
	first.set("a", "2", 1)
	first.set("a", "3", 1)
	second := begin(t, &first.ledger, 2)
	second.set("a", "4", 1)
	third := begin(t, &second.ledger, 3)
	for record, want := range []string{"", "1", "2", "4"} {
		data := keyspace.New(1)
		if want != "" {
			data.Apply(setMutation("a", want))
		}
		if _, _, _, err := third.match(uint64(record), nil, data); err != nil {
			t.Errorf("record %d with %q: %v", record, want, err)
		}
	}
}

// After a revert, the checker accepts only the recovered value.
func TestARevertSetsTheValue(t *testing.T) {
	at := func(id uint64, seconds int, reply linearizability.Reply, args ...string) linearizability.Operation {
		instant := time.Duration(seconds) * time.Second
		return linearizability.Operation{ID: id, Args: args, Call: instant, Return: instant, Reply: reply}
	}
	ok, value := linearizability.Reply{Kind: linearizability.Status, Text: "OK"}, func(v string) linearizability.Reply {
		return linearizability.Reply{Kind: linearizability.Bulk, Text: v}
	}
	gone := linearizability.Reply{Kind: linearizability.Nil}
	for name, test := range map[string]struct {
		revert []string
		reply  linearizability.Reply
		want   linearizability.Verdict
	}{
		"the older value":                  {linearizability.Revert("k", "1", 0), value("1"), linearizability.Legal},
		"the lost value":                   {linearizability.Revert("k", "1", 0), value("2"), linearizability.Illegal},
		"nothing":                          {linearizability.RevertToNothing("k"), gone, linearizability.Legal},
		"a value that is gone":             {linearizability.RevertToNothing("k"), value("1"), linearizability.Illegal},
		"a value before its expiry":        {linearizability.Revert("k", "1", 5*time.Second), value("1"), linearizability.Legal},
		"a value after its expiry":         {linearizability.Revert("k", "1", 3*time.Second), value("1"), linearizability.Illegal},
		"a value that had already expired": {linearizability.Revert("k", "1", time.Second), gone, linearizability.Legal},
	} {
		restart := at(3, 3, linearizability.Reply{}, test.revert...)
		restart.Outcome = linearizability.Applied
		report := linearizability.Check([]linearizability.Operation{
			at(1, 1, ok, "SET", "k", "1"), at(2, 2, ok, "SET", "k", "2"), restart, at(4, 4, test.reply, "GET", "k"),
		}, linearizability.Options{})
		if report.Verdict != test.want {
			t.Errorf("%s: %v", name, &report)
		}
	}
}

// An operator unassigns a slot and, after its owner has failed, assigns it to another node. The
// keys are lost, because the owner could not be asked.
func TestKeysOfAFailedNodeAreLostWithTheirSlot(t *testing.T) {
	slot := slots.Of([]byte("s1"))
	owner := int(slot) * 3 / slots.Count
	number, heir := fmt.Sprint(slot), (owner+1)%3+1
	for _, replicas := range []int{0, 1} {
		config, _ := smallRun(1)
		config.Operators, config.Chaos = 1, 30*time.Second
		for range replicas { // not a replica of the owner, because it would take over
			config.Nodes = append(config.Nodes, NodeConfig{Follows: heir})
		}
		r := mustRun(t, config, sim.Plan{
			Faults: []sim.Fault{{At: 3 * time.Second, Kind: sim.FaultPartition, Hosts: []string{nodeName(owner + 1)}}},
			Inputs: []sim.Input{
				{At: time.Second, Host: clientName(1), Args: []string{"SET", "s1", "v"}},
				{At: 2 * time.Second, Host: operatorName(1), Args: []string{nodeName(owner + 1), "CLUSTER", "DELSLOTS", number}},
				{At: 4 * time.Second, Host: operatorName(1), Args: []string{nodeName(heir), "CLUSTER", "ADDSLOTS", number}},
			},
		})
		gone := slices.Equal(r.Audit.Lost, Tally{{"the slots of a failed node were reassigned", 1}})
		if last := r.History.Operations[len(r.History.Operations)-1]; r.Verdict != sim.OK || !gone || last.Args[0] != "GET" || last.Outcome != Answered {
			t.Errorf("with %d replicas %s: %s; the key is known to be gone: %v; in the end %+v", replicas, r.Verdict, r.Detail, gone, last)
		}
	}
}
