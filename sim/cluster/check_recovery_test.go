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
)

// handmade is a life of a node whose log and data are made by hand.
type handmade struct {
	ledger
	data *keyspace.Space
	last uint64
}

// begin begins a life with what one before had when a record was written.
func begin(t *testing.T, before *ledger, record uint64) *handmade {
	t.Helper()
	life := before.of(record)
	base, err := life.replay(life.ends(record)[0].effects)
	if err != nil {
		t.Fatal(err)
	}
	h := &handmade{ledger: ledger{base: base, trail: trail{stops: []waypoint{{record, 0}}, before: before}}, last: record}
	h.data = h.at(t, record)
	return h
}

func firstLife() *handmade {
	return &handmade{ledger: ledger{trail: trail{stops: []waypoint{{}}}}, data: keyspace.New(1)}
}

// set lets a Step set a key and write so many records.
func (h *handmade) set(key, value string, records uint64) {
	h.step([]keyspace.Effect{setting(key, value)}, records)
}

func (h *handmade) step(effects []keyspace.Effect, records uint64) {
	for _, e := range effects {
		h.add(&e)
		h.data.Apply(e)
	}
	h.last += records
	h.pass(h.last, len(h.bytes))
}

func setting(key, value string) keyspace.Effect {
	return keyspace.Effect{Kind: keyspace.Set, Slot: slots.Of([]byte(key)), Key: []byte(key), Value: []byte(value)}
}

// at returns data as they were when a record was written.
func (h *handmade) at(t *testing.T, record uint64) *keyspace.Space {
	t.Helper()
	data := keyspace.New(1)
	held, err := h.replay(h.ends(record)[0].effects)
	if err != nil {
		t.Fatal(err)
	}
	for _, key := range held.Differences(nil) {
		e := setting(key, held[key].Text())
		e.ExpireAt = held[key].ExpireAt
		data.Apply(e)
	}
	return data
}

// Whatever a node does and wherever its log ends, it must have the data of that record: not those
// of the one before or behind, where these differ.
func TestOnlyTheDataOfTheLastRecordAreRight(t *testing.T) {
	source, life := random.New(7), firstLife()
	for range 400 {
		var effects []keyspace.Effect
		for range source.IntN(3) {
			effects = append(effects, anyEffect(source))
		}
		life.step(effects, uint64(min(len(effects), 1)))
	}
	for record := uint64(0); record <= life.last; record++ {
		found, kept, _, err := life.match(record, nil, life.at(t, record))
		if err != nil || found != &life.ledger || kept != life.ends(record)[0].effects {
			t.Fatalf("record %d: %v", record, err)
		}
		for _, other := range []uint64{max(record, 1) - 1, min(record+1, life.last)} {
			// most often that tells them apart
			alike := life.at(t, record).Len() == life.at(t, other).Len()
			if _, _, _, err := life.match(record, nil, life.at(t, other)); err == nil && !alike {
				t.Fatalf("with record %d the data of %d are taken", record, other)
			}
		}
	}
	if _, _, _, err := life.match(life.last+1, nil, life.data); err == nil {
		t.Error("a record that nobody wrote is taken")
	}
}

// A Step may write several records, one of them with its effects: which one is not known.
func TestALogCanEndWithinAStep(t *testing.T) {
	life := firstLife()
	life.set("a", "1", 1)
	life.set("a", "2", 3)
	life.set("a", "3", 1)
	for record, want := range map[uint64]string{1: "1", 2: "12", 3: "12", 4: "2", 5: "3"} {
		for _, value := range []string{"1", "2", "3"} {
			data := keyspace.New(1)
			data.Apply(setting("a", value))
			_, _, _, err := life.match(record, nil, data)
			if may := strings.Contains(want, value); may != (err == nil) {
				t.Errorf("record %d with %q: %v", record, value, err)
			}
		}
	}
}

// What a script does may take several records. A restart that finds only the first ones has nothing
// of the script, and clients may see nothing of it before the last.
func TestALogCanEndWithinAScript(t *testing.T) {
	life := firstLife()
	life.set("a", "1", 1)
	life.set("a", "2", 1)
	life.wrote(2, false)
	life.set("a", "3", 1)
	life.wrote(3, false)
	check := func(wants map[uint64]string) {
		t.Helper()
		for record, want := range wants {
			for _, value := range []string{"1", "2", "3", "4"} {
				data := keyspace.New(1)
				data.Apply(setting("a", value))
				if _, _, _, err := life.match(record, nil, data); (value == want) != (err == nil) {
					t.Errorf("record %d with %q: %v", record, value, err)
				}
			}
		}
	}
	check(map[uint64]string{1: "1", 2: "1", 3: "1", 4: ""})
	if life.commit(3); life.committed != life.ends(1)[0].effects {
		t.Errorf("clients may see %d bytes of effects while a script goes on", life.committed)
	}
	life.set("a", "4", 1)
	life.wrote(4, true)
	check(map[uint64]string{1: "1", 2: "1", 3: "1", 4: "4"})
	if life.commit(4); life.committed != len(life.bytes) {
		t.Errorf("clients may see %d bytes of effects behind a script, want %d", life.committed, len(life.bytes))
	}
}

// While a log has failed, data change without a record. When it is open again all records come at
// once, and it may end with any of them.
func TestALogThatWasReopenedCanEndAnywhere(t *testing.T) {
	life := firstLife()
	life.set("a", "1", 1)
	life.set("a", "2", 0)
	life.set("a", "3", 0)
	life.step(nil, 2)
	for record, want := range map[uint64]string{1: "1", 2: "123", 3: "3"} {
		for _, value := range []string{"1", "2", "3"} {
			data := keyspace.New(1)
			data.Apply(setting("a", value))
			_, _, _, err := life.match(record, nil, data)
			if may := strings.Contains(want, value); may != (err == nil) {
				t.Errorf("record %d with %q: %v", record, value, err)
			}
		}
	}
}

// A disk may lose what an earlier life has written.
func TestALogCanEndInAnEarlierLife(t *testing.T) {
	first := firstLife()
	first.set("a", "1", 1)
	first.set("a", "2", 1)
	first.set("a", "3", 1)
	second := begin(t, &first.ledger, 2)
	second.set("a", "4", 1)
	third := begin(t, &second.ledger, 3)
	for record, want := range []string{"", "1", "2", "4"} {
		data := keyspace.New(1)
		if want != "" {
			data.Apply(setting("a", want))
		}
		if _, _, _, err := third.match(uint64(record), nil, data); err != nil {
			t.Errorf("record %d with %q: %v", record, want, err)
		}
	}
}

// What nobody can have seen is undone, and what was committed stays.
func TestOnlyCommittedDeedsStay(t *testing.T) {
	life := firstLife()
	for range 4 {
		life.set("a", "v", 1)
		life.deeds = append(life.deeds, deed{effects: len(life.bytes)})
	}
	for _, test := range []struct{ record, left uint64 }{{0, 4}, {2, 2}, {1, 2}, {4, 0}} {
		if life.commit(test.record); uint64(len(life.deeds)) != test.left {
			t.Errorf("%d deeds are left behind record %d, want %d", len(life.deeds), test.record, test.left)
		}
	}
}

// The checker goes on from what a restart has left, and from nothing else.
func TestARevertIsWhatIsThere(t *testing.T) {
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
		"the older value":              {linearizability.Revert("k", "1", 0), value("1"), linearizability.Legal},
		"the lost value":               {linearizability.Revert("k", "1", 0), value("2"), linearizability.Illegal},
		"nothing":                      {linearizability.RevertToNothing("k"), gone, linearizability.Legal},
		"a value that is gone":         {linearizability.RevertToNothing("k"), value("1"), linearizability.Illegal},
		"a value before its end":       {linearizability.Revert("k", "1", 5*time.Second), value("1"), linearizability.Legal},
		"a value past its end":         {linearizability.Revert("k", "1", 3*time.Second), value("1"), linearizability.Illegal},
		"a value that ended before it": {linearizability.Revert("k", "1", time.Second), gone, linearizability.Legal},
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

// An operator takes a slot from its owner, which then fails, and gives it to another node: the keys
// are gone, as nobody could ask for them.
func TestKeysOfAFailedNodeGoWithTheirSlot(t *testing.T) {
	slot := slots.Of([]byte("s1"))
	owner := int(slot) * 3 / slots.Count
	number, heir := fmt.Sprint(slot), (owner+1)%3+1
	for _, replicas := range []int{0, 1} {
		config, _ := small(1)
		config.Operators, config.Chaos = 1, 30*time.Second
		for range replicas { // not of the owner, which would take its place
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
		gone := r.History.revocable || slices.ContainsFunc(r.History.ownOperations, func(o ownOperation) bool { return slices.Equal(o.args, []string{"DEL", "s1"}) })
		if last := r.History.Operations[len(r.History.Operations)-1]; r.Verdict != sim.OK || !gone || last.Args[0] != "GET" || last.Outcome != Answered {
			t.Errorf("with %d replicas %s: %s; the key is known to be gone: %v; in the end %+v", replicas, r.Verdict, r.Detail, gone, last)
		}
	}
}
