package cluster

import (
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/sim/cluster/internal/model"
)

// scanHistory builds a node's mutations and a scan's calls.
type scanHistory struct {
	node *driver
	log  *connectionLog
	scan *scan
	wall int64
}

func newScanHistory(options ...string) *scanHistory {
	s, err := parseScan(append([]string{"s1"}, options...))
	if err != nil {
		panic(err)
	}
	return &scanHistory{node: &driver{}, log: &connectionLog{snapshotting: true}, scan: s, wall: 1000}
}

// effect adds a mutation.
func (h *scanHistory) effect(kind keyspace.MutationKind, key string, expireAt int64) *scanHistory {
	e := keyspace.Mutation{Kind: kind, Key: []byte(key), ExpireAt: expireAt}
	if kind != keyspace.FlushAll {
		e.Slot = slots.Of(e.Key)
	}
	if kind == keyspace.Set {
		e.Value = []byte("v")
	}
	if kind == keyspace.FlushSlot {
		e.Key = nil
	}
	h.node.ledger.add(&e)
	return h
}

func (h *scanHistory) set(key string) *scanHistory { return h.effect(keyspace.Set, key, 0) }

func (h *scanHistory) delete(key string) *scanHistory { return h.effect(keyspace.Delete, key, 0) }

// returns adds a SCAN call that returns keys.
func (h *scanHistory) returns(keys ...string) *scanHistory {
	ordinal := uint64(len(h.log.snapshots) + 1)
	h.log.snapshots = append(h.log.snapshots, commandSnapshot{ordinal: ordinal, by: h.node, before: len(h.node.ledger.bytes), wall: h.wall})
	h.scan.steps = append(h.scan.steps, scanStep{log: h.log, ordinal: ordinal, keys: keys})
	return h
}

func (h *scanHistory) at(wall int64) *scanHistory {
	h.wall = wall
	return h
}

// restart restarts the node without data.
func (h *scanHistory) restart() *scanHistory {
	h.node = &driver{}
	return h
}

// end sets whether the scan completed or the client gave up.
func (h *scanHistory) end(whole bool) *scanHistory {
	h.scan.complete = whole
	return h
}

func (h *scanHistory) check() error {
	check, ok := newScanCheck(h.scan)
	if !ok {
		return nil
	}
	return checkScansOf(&check.snapshots[0].by.ledger, []*scanCheck{check})
}

func TestScansAreChecked(t *testing.T) {
	const missing, surplus = "did not return", "which did not exist"
	for _, test := range []struct {
		name    string
		history *scanHistory
		want    string // part of the error, or empty for success
	}{
		{"all keys", newScanHistory().set("a").set("b").returns("a").returns("b").end(true), ""},
		{"no keys", newScanHistory().returns().end(true), ""},
		{"a key twice", newScanHistory().set("a").returns("a").returns("a").end(true), ""},
		{"a key is left out", newScanHistory().set("a").set("b").returns("a").returns().end(true), missing},
		{"a key is left out of a scan that gives up", newScanHistory().set("a").set("b").returns("a").end(false), ""},
		{"a key deleted during the scan", newScanHistory().set("a").set("b").returns("a").delete("b").returns().end(true), ""},
		{"a key deleted before it is returned", newScanHistory().set("a").set("b").returns("a").delete("b").returns("b").end(true), surplus},
		{"a key created during the scan, returned", newScanHistory().set("a").returns("a").set("b").returns("b").end(true), ""},
		{"a key created during the scan, left out", newScanHistory().set("a").returns("a").set("b").returns().end(true), ""},
		{"a key created after it is returned", newScanHistory().set("a").returns("a", "b").set("b").returns().end(true), surplus},
		{"a key deleted and recreated", newScanHistory().set("a").set("b").returns("a").delete("b").set("b").returns().end(true), ""},
		{"a key that was never written", newScanHistory().set("a").returns("a", "c").end(true), surplus},
		{"all keys are flushed", newScanHistory().set("a").set("b").returns("a").effect(keyspace.FlushAll, "", 0).returns().end(true), ""},
		{"the slot is flushed", newScanHistory().set("a").set("b").returns("a").effect(keyspace.FlushSlot, "b", 0).returns().end(true), ""},
		{"another slot is flushed", newScanHistory().set("a").set("b").returns("a").effect(keyspace.FlushSlot, "c", 0).returns().end(true), missing},
		{"a key expires", newScanHistory().set("a").effect(keyspace.Set, "b", 1500).returns("a").at(1501).returns().end(true), ""},
		{"a key is exactly at its expiry time",
			newScanHistory().set("a").effect(keyspace.Set, "b", 1500).returns("a").at(1500).returns().end(true), missing},
		{"an expired key is returned",
			newScanHistory().set("a").effect(keyspace.Set, "b", 1500).returns("a").at(1501).returns("b").end(true), surplus},
		{"a TTL is extended", newScanHistory().effect(keyspace.Set, "b", 1500).returns().effect(keyspace.ExpireAt, "b", 3000).
			at(1600).returns().end(true), missing},
		{"a TTL is removed", newScanHistory().effect(keyspace.Set, "b", 1500).returns().effect(keyspace.Persist, "b", 0).
			at(1600).returns().end(true), missing},
		{"a TTL is set", newScanHistory().set("b").returns().effect(keyspace.ExpireAt, "b", 1500).at(1600).returns().end(true), ""},
		{"the clock jumps ahead and back", newScanHistory().effect(keyspace.Set, "b", 1500).returns().at(2000).returns().at(1001).returns().end(true), ""},
		{"non-matching keys are left out", newScanHistory("MATCH", "s*").set("s1").set("t1").returns("s1").end(true), ""},
		{"non-matching keys are returned", newScanHistory("MATCH", "s*").set("s1").set("t1").returns("s1", "t1").end(true), surplus},
		{"a matching key is left out", newScanHistory("COUNT", "5", "MATCH", "s*").set("s1").set("t1").returns().end(true), missing},
		{"two boots of a node", newScanHistory().set("a").returns().restart().set("b").returns().end(true), ""},
	} {
		err := test.history.check()
		if test.want == "" && err != nil || test.want != "" && (err == nil || !strings.Contains(err.Error(), test.want)) {
			t.Errorf("%s: got %v, want %q", test.name, err, test.want)
		}
	}
}

func TestScansThatOverlapAreCheckedTogether(t *testing.T) {
	first := newScanHistory().set("a").set("b").returns("a")
	second := &scanHistory{node: first.node, log: &connectionLog{snapshotting: true}, scan: &scan{near: "s1"}, wall: 1000}
	second.set("c").returns("a")
	first.delete("b").returns("c").end(true)
	second.returns().end(true) // without c
	var checks []*scanCheck
	for _, h := range []*scanHistory{first, second} {
		check, ok := newScanCheck(h.scan)
		if !ok {
			t.Fatal("a scan is not checked")
		}
		checks = append(checks, check)
	}
	if err := checkScansOf(&first.node.ledger, checks); err == nil || !strings.Contains(err.Error(), `did not return "c"`) {
		t.Errorf("got %v", err)
	}
}

// The model's key table agrees with a correct keyspace.
func TestTheKeyTableFollowsTheMutations(t *testing.T) {
	config, plan := smallRun(5)
	c, err := New(config, plan)
	if err != nil {
		t.Fatal(err)
	}
	c.chaos()
	total := 0
	for _, d := range c.nodes {
		keys := model.KeyTable{}
		for rest := d.ledger.bytes; len(rest) > 0; {
			mutation, size, err := keyspace.DecodeMutation(rest)
			if err != nil {
				t.Fatal(err)
			}
			keys.Apply(&mutation)
			rest = rest[size:]
		}
		if total += len(keys); len(keys) != d.node.Space().Len() {
			t.Errorf("%s: %d keys, the node has %d", d.host.Name(), len(keys), d.node.Space().Len())
		}
		d.node.Space().Scan(0, 1<<20, func(key []byte, value keyspace.Value) {
			if end, there := keys[string(key)]; !there || end != value.ExpireAt() {
				t.Errorf("%s: %q exists %v and expires at %d, the node says %d", d.host.Name(), key, there, end, value.ExpireAt())
			}
		})
	}
	if total == 0 {
		t.Error("no node has a key")
	}
}

func TestInvalidInputsAreRefused(t *testing.T) {
	for _, args := range [][]string{
		{"scan"}, {"scan", "a", "COUNT"}, {"scan", "a", "COUNT", "0"}, {"scan", "a", "COUNT", "x"}, {"scan", "a", "MATCH", "a"},
		{"scan", "a", "MATCH", "[a]*"}, {"scan", "a", "TYPE", "hash"}, {"scan", "a", "LIMIT", "1"},
		{"half-command"}, {"half-command", "0"}, {"half-command", "x"}, {"half-command", "1", "2"}, {"half-command", "2000000"},
	} {
		if validateInstruction(args) == nil {
			t.Errorf("%q was accepted", args)
		}
	}
	for _, args := range [][]string{{"scan", "a"}, {"scan", "a", "COUNT", "3", "MATCH", "{t*", "TYPE", "string"}, {"half-command", "1"}, {"GET", "a"}} {
		if err := validateInstruction(args); err != nil {
			t.Error(err)
		}
	}
}
