package spec

import (
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/sim"
)

const s = time.Second

func outside() *Oracle { return New(Setup{Settings: [][2]string{{"appendonly", "no"}}}) }

// Each rule and each condition quotes one of the two pages. Each row of their tables of losses has
// a rule.
func TestTheRulesAreThoseOfTheGuarantees(t *testing.T) {
	var page []byte
	for _, name := range []string{"guarantees.md", "guarantees-details.md"} {
		part, err := os.ReadFile("../../../docs/store/" + name)
		if err != nil {
			t.Fatal(err)
		}
		page = append(page, part...)
	}
	text := strings.Join(strings.Fields(string(page)), " ")
	for _, rule := range rules {
		if !strings.Contains(text, rule.Line) {
			t.Errorf("the page does not say %q, which the rule %q needs", rule.Line, rule.Name)
		}
	}
	for check, row := range excusable {
		skips := slices.ContainsFunc(row.under, func(c Condition) bool { return c >= Unsuitable })
		if skips && Check(check) != Drill {
			t.Errorf("the check %q is excused by a condition that only skips drills", row.name)
		}
	}
	for c := Condition(1); c < Unsuitable; c++ {
		if line := conditions[c].line; line == "" || !strings.Contains(text, line) {
			t.Errorf("the page does not say %q, which the condition %q needs", line, c)
		}
		if !slices.ContainsFunc(excusable[:], func(row checkRow) bool { return slices.Contains(row.under, c) }) {
			t.Errorf("the condition %q excuses no check", c)
		}
	}
	// A simulated run may lose nothing by these.
	withoutRule := []string{"`embernode recover`", "`embernode recover --damaged`", "`--cluster-init`", "shared user or setting"}
	rows := 0
	for section := range strings.SplitSeq(string(page), "\n## ") {
		if !strings.HasPrefix(section, "When an acknowledged write can be lost") && !strings.HasPrefix(section, "What is outside it") {
			continue
		}
		_, table, _ := strings.Cut(section, "---|\n")
		table, _, _ = strings.Cut(table, "\n\n")
		for row := range strings.Lines(table) {
			rows++
			if !slices.ContainsFunc(rules, func(rule Rule) bool { return strings.Contains(row, rule.Line) }) &&
				!slices.ContainsFunc(withoutRule, func(action string) bool { return strings.Contains(row, action) }) {
				t.Errorf("no rule stands for %s", row)
			}
		}
	}
	if rows == 0 {
		t.Error("the page has no tables of losses")
	}
}

func TestWhatALossCovers(t *testing.T) {
	other := ShardID{1}
	unsynced := Member{Damage: LostUnsynced, SyncedUntil: 5 * s}
	stopped := Member{Damage: LostUnsynced, StoppedAt: 9 * s}
	for _, c := range []struct {
		name     string
		recovery Recovery
		write    Write
		want     string
	}{
		{"one member is intact", Recovery{Members: []Member{{}, {Damage: LostDisk}}}, Write{ShownAt: 9 * s}, ""},
		{"an unsynced write", Recovery{Members: []Member{unsynced}}, Write{ShownAt: 6 * s}, "unsynced writes"},
		{"a synced write", Recovery{Members: []Member{unsynced, {Damage: LostUnsynced}}}, Write{ShownAt: 4 * s}, ""},
		{"a write of another shard", Recovery{Members: []Member{unsynced}}, Write{Shard: other, ShownAt: 6 * s}, ""},
		{"the last second", Recovery{Members: []Member{stopped}}, Write{ShownAt: 8 * s}, "last second"},
		{"an earlier second", Recovery{Members: []Member{stopped}}, Write{ShownAt: 6 * s}, ""},
		{"all disks", Recovery{Members: []Member{{Damage: LostDisk, SyncedUntil: 5 * s}}}, Write{Shard: other}, "a disk"},
		{"one disk is left", Recovery{Members: []Member{{Damage: LostDisk}, unsynced}}, Write{ShownAt: 4 * s}, ""},
		{"no data log", Recovery{Members: []Member{{Damage: LostMemory}}}, Write{}, "without a data log"},
		{"a backup", Recovery{Members: []Member{{Damage: Restored}}}, Write{}, "restored"},
		{"async", Recovery{Async: true}, Write{Async: true}, "async"},
		{"a write that waited", Recovery{Async: true}, Write{}, ""},
		{"a takeover", Recovery{Members: []Member{{}}, Takeover: true}, Write{}, "TAKEOVER"},
	} {
		var loss, inside Loss
		outside().Allow(&loss, c.recovery)
		if got := loss.Covers(&c.write); !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
		if New(Setup{}).Allow(&inside, c.recovery) {
			t.Errorf("%s: a loss is allowed in a lossless run", c.name)
		}
	}
}

func TestWhichRunsAreLossless(t *testing.T) {
	for input, want := range map[string]string{
		"operator-1 node-1 CLUSTER FAILOVER FORCE":               "",
		"operator-1 node-1 CLUSTER FAILOVER TAKEOVER":            "TAKEOVER",
		"operator-1 after promoted 1ms node-marked FAULT wipe":   "wipe",
		"operator-1 shard-1 FAULT crash for=1s":                  "",
		"client-1 CONFIG SET appendfsync always":                 "",
		"client-1 CONFIG SET appendfsync always appendonly no":   "appendonly no",
		"client-1 RESTORE key 0 value":                           "",
		"operator-1 node-1 CONFIG SET replication-ack async":     "replication-ack async",
		"operator-1 node-1 CONFIG SET maxmemory-policy volatile": "maxmemory-policy volatile",
	} {
		words := strings.Fields(input)
		setup := Setup{Plan: sim.Plan{Inputs: []sim.Input{{Host: words[0], Args: words[1:]}}}}
		if got := setup.Outside(); got != want {
			t.Errorf("%s: got %q, want %q", input, got, want)
		}
	}
}

func TestAnExcuseHasOneSubjectAndOneInterval(t *testing.T) {
	var lost slots.Set
	lost.Add(7)
	o := outside()
	o.Grant(&Excuse{Ground: LostWrites, Reason: "loss", Slots: &lost, From: 2 * s, To: 3 * s})
	o.Grant(&Excuse{Ground: Evicted, Reason: "eviction", Key: "k", From: 5 * s, To: 5 * s})
	o.AddFault(sim.Fault{Kind: sim.FaultPartition, Hosts: []string{"a"}, Peers: []string{"b"}, At: 10 * s, For: s})
	o.AddFault(sim.Fault{Kind: sim.FaultBusy, Hosts: []string{"b"}, At: 20 * s, For: s})
	for i, c := range []struct {
		check Check
		Case
		want bool
	}{
		{ReplicaRead, Case{Slot: 7, From: s, To: 2 * s}, true},
		{ReplicaRead, Case{Slot: 8, From: s, To: 4 * s}, false},
		{ReplicaRead, Case{Slot: 7, From: 4 * s, To: 6 * s}, false},
		{ReplicaRead, Case{Key: "k", From: 4 * s, To: 6 * s}, true},
		{ReplicaRead, Case{Key: "k", From: 6 * s, To: 20 * s}, false},
		{FsyncInterval, Case{Node: "b", From: 18 * s, To: 19 * s}, false},
		{FsyncInterval, Case{Node: "b", From: 22 * s, To: 23 * s}, true},
		{FsyncInterval, Case{Node: "b", From: 23 * s, To: 24 * s}, false},
		{ReplicaLag, Case{Node: "b", Peer: "a", From: 10 * s, To: 11 * s}, true},
		{ReplicaLag, Case{Node: "c", Peer: "a", From: 10 * s, To: 11 * s}, false},
		{ReplicaLag, Case{Node: "a", Peer: "b", From: 12 * s, To: 13 * s}, false},
	} {
		if got := o.Excuses(c.check, c.Case); got != c.want {
			t.Errorf("case %d: got %t", i, got)
		}
	}
	if reads := o.Counts()[0]; reads.Judged != 3 || !slices.Equal(reads.Excused, []Excused{{"loss", 1}, {"eviction", 1}}) {
		t.Errorf("the counts are %+v", reads)
	}
}

// Once a reply has shown one version, neither its parent nor an abandoned branch may return.
func TestShownVersionsAreFinal(t *testing.T) {
	k := NewKey()
	write := func(parent *Version, digest uint64) *Version {
		return k.Derive(&Version{Digest: digest, Parent: parent, Write: &Write{}})
	}
	first := write(k.Live[0], 1)
	k.Show(first, s)
	abandoned := write(first, 2)
	if !k.IsLive(first) || !k.IsLive(abandoned) {
		t.Fatal("a write that nobody has seen must be optional")
	}
	k.Show(first, s)
	if k.IsLive(abandoned) || k.IsLive(write(abandoned, 3)) {
		t.Error("a write may return after a reply without it")
	}
	second := write(first, 4)
	k.Show(second, s)
	var loss Loss
	if k.RollBack(1, &loss, false); Latest(k.Live, 1) != nil {
		t.Error("a loss that allows nothing has undone a write")
	}
	outside().Allow(&loss, Recovery{Takeover: true})
	k.RollBack(1, &loss, false)
	if survivor := Latest(k.Live, 1); survivor == nil || !slices.Equal(survivor.Lost, []*Version{second}) || Latest(k.Live, 0) != nil {
		t.Errorf("after a loss the survivor is %+v", survivor)
	}
	k.RollBack(9, &loss, false)
	if k.Show(second, s); Latest(k.Live, 1) != nil || Latest(k.Live, 9) != nil {
		t.Error("a loss outlasts the next reply, or invents a value")
	}
}

// A shard loses two writes, and recovers again before a client has seen that. A member that had been
// given up brings the first write back. The second loss need not cover the other, but excuses no more.
func TestSecondRecoveryBringsBackAPartOfALoss(t *testing.T) {
	k := NewKey()
	for digest := uint64(1); digest <= 3; digest++ {
		k.Show(k.Derive(&Version{Digest: digest, Parent: k.Live[0], Write: &Write{}}), time.Duration(digest)*s)
	}
	last := k.Live[0]
	var first, second Loss
	outside().Allow(&first, Recovery{Members: []Member{{Damage: LostUnsynced}}, GaveUp: true})
	outside().Allow(&second, Recovery{Members: []Member{{Damage: LostUnsynced, SyncedUntil: 9 * s}}})
	k.RollBack(1, &first, false)
	k.RollBack(2, &second, false)
	survivor := Latest(k.Live, 2)
	if survivor == nil || !slices.Equal(survivor.Lost, []*Version{last}) {
		t.Fatalf("the survivor is %+v", survivor)
	}
	if rule := survivor.Loss.Covers(last.Write); rule != first.Reason() {
		t.Errorf("the last write counts under the rule %q", rule)
	}
	k.RollBack(0, &second, false)
	if Latest(k.Live, 0) != nil {
		t.Error("the second loss has undone a write that had survived the first, and was synced")
	}
}

// A deletion is lost, and the key expires again, which no reply can tell from the deletion. A
// second loss must cover the write after that, but not the deletion.
func TestAWriteIsLostOnlyOnce(t *testing.T) {
	k := NewKey()
	write := func(parent *Version, digest uint64, shownAt time.Duration) *Version {
		v := k.Derive(&Version{Digest: digest, Parent: parent, Write: &Write{}})
		k.Show(v, shownAt)
		return v
	}
	losePowerAfter := func(synced time.Duration) *Version {
		var loss Loss
		outside().Allow(&loss, Recovery{Members: []Member{{Damage: LostUnsynced, SyncedUntil: synced}}})
		k.RollBack(1, &loss, false)
		return Latest(k.Live, 1)
	}
	deletion := write(write(k.Live[0], 1, 1*s), 0, 3*s)
	losePowerAfter(2 * s)
	last := write(deletion, 2, 5*s)
	if losePowerAfter(6*s) != nil {
		t.Error("the second loss has undone a synced write")
	}
	if survivor := losePowerAfter(4 * s); survivor == nil || !slices.Equal(survivor.Lost, []*Version{last}) {
		t.Errorf("after the second loss the survivor is %+v", survivor)
	}
}

// A deletion that no reply has shown is lost, and the key is evicted. A read then counts as showing
// the deletion. A second loss must cover the write after that read, but not the deletion.
func TestLossReturnsToAnAncestorWithTheSameValue(t *testing.T) {
	k := NewKey()
	write := func(parent *Version, digest uint64) *Version {
		return k.Derive(&Version{Digest: digest, Parent: parent, Write: &Write{}})
	}
	losePowerAfter := func(synced time.Duration) *Version {
		var loss Loss
		outside().Allow(&loss, Recovery{Members: []Member{{Damage: LostUnsynced, SyncedUntil: synced}}})
		k.RollBack(0, &loss, false)
		return Latest(k.Live, 0)
	}
	first := write(k.Live[0], 1)
	deletion := write(first, 0)
	write(first, 0) // the eviction
	k.Show(deletion, 3*s)
	last := write(deletion, 2)
	k.Show(last, 5*s)
	if losePowerAfter(6*s) != nil {
		t.Error("the loss has undone a synced write")
	}
	if survivor := losePowerAfter(4 * s); survivor == nil || !slices.Equal(survivor.Lost, []*Version{last}) {
		t.Errorf("after the loss the survivor is %+v", survivor)
	}
}

func TestWhenAShardMustServe(t *testing.T) {
	cut := func(kind sim.FaultKind, host string, peers ...string) sim.Fault {
		return sim.Fault{Kind: kind, Hosts: []string{host}, Peers: peers}
	}
	for _, c := range []struct {
		name      string
		faults    []sim.Fault
		minInSync int
		want      Condition
	}{
		{"a primary that is cut off one way", []sim.Fault{cut(sim.FaultPartitionOneWay, "a")}, 1, 0},
		{"a cut between the members", []sim.Fault{cut(sim.FaultPartition, "a", "b")}, 1, 0},
		{"the same under min-in-sync", []sim.Fault{cut(sim.FaultPartition, "a", "b")}, 2, BelowMinInSync},
		{"no member", []sim.Fault{cut(sim.FaultPause, "a"), cut(sim.FaultCrash, "b")}, 1, NoMember},
		{"no majority", []sim.Fault{cut(sim.FaultCrash, "a"), cut(sim.FaultClog, "b", "c")}, 1, NoMajority},
	} {
		o := New(Setup{Plan: sim.Plan{Faults: c.faults}})
		members := []string{"a", "b"}
		service := Service{InSync: members, MinInSync: c.minInSync, Quorums: [][]string{{"a", "b", "c"}}}
		if reason := o.Outage(&service, s); reason != c.want {
			t.Errorf("%s: the excuse is %q", c.name, reason)
		}
	}
}

func TestMovedHostsNeedOneThatHasKeptItsAddress(t *testing.T) {
	service := Service{InSync: []string{"a"}, Quorums: [][]string{{"a", "b", "c"}}, Moved: []string{"a", "b"}}
	if reason := New(Setup{}).Outage(&service, s); reason != 0 {
		t.Errorf("c can introduce a and b, but the excuse is %q", reason)
	}
	crash := sim.Fault{Kind: sim.FaultCrash, Hosts: []string{"c"}}
	if New(Setup{Plan: sim.Plan{Faults: []sim.Fault{crash}}}).Outage(&service, s) != Scattered {
		t.Error("a and b must serve, although neither knows where the other is")
	}
}

func TestWhichMemberMustTakeOver(t *testing.T) {
	a := []string{"a"}
	for _, c := range []struct {
		oracle  *Oracle
		service Service
		want    Condition
	}{
		{New(Setup{}), Service{InSync: a, Manual: a}, ManualFailover},
		{New(Setup{}), Service{InSync: a, Restarted: a}, 0},
		{New(Setup{}), Service{InSync: a, Restarted: a, Behind: a}, MayBeACopy},
		{outside(), Service{InSync: a, Restarted: a}, MayBeShort},
		{New(Setup{}), Service{InSync: a, Restarted: a, Torn: a}, MayBeShort},
		{outside(), Service{InSync: []string{"a", "b"}, Restarted: a}, 0},
	} {
		if got := c.oracle.Outage(&c.service, s); got != c.want {
			t.Errorf("%+v: the excuse is %q, want %q", c.service, got, c.want)
		}
	}
}

func TestAConditionExcusesOnlyItsChecks(t *testing.T) {
	o := outside()
	if !o.Excuses(Expiry, Case{Under: OutOfMemory}) || o.Excuses(Expiry, Case{Under: FailedNodeLog}) {
		t.Error("only a lack of memory must excuse the check of expiry")
	}
	if count := o.Counts()[0]; count.Judged != 1 || !slices.Equal(count.Excused, []Excused{{OutOfMemory.String(), 1}}) {
		t.Errorf("the count is %+v", count)
	}
}

func TestAPolledNodeCountsOnce(t *testing.T) {
	o := outside()
	for _, c := range []Case{{Node: "a"}, {Node: "b"}, {Node: "a", Under: NoMember}, {Node: "a"}, {Node: "b"}} {
		if got, want := o.Poll(Serving, c), c.Under != 0; got != want {
			t.Errorf("%+v is excused: %t", c, got)
		}
	}
	for range 2 { // counting changes nothing
		if count := o.Counts()[0]; count.Judged != 1 || !slices.Equal(count.Excused, []Excused{{NoMember.String(), 1}}) {
			t.Errorf("the count is %+v", count)
		}
	}
}

func TestAMoveExcusesRedirectsOnceItHasBegun(t *testing.T) {
	move := sim.Fault{Kind: sim.FaultMove, Hosts: []string{"a"}, At: 2 * s, For: s}
	o := New(Setup{Plan: sim.Plan{Faults: []sim.Fault{move}}})
	if o.Excuses(Redirects, Case{To: s}) || !o.Excuses(Redirects, Case{To: 9 * s}) {
		t.Error("a move must excuse only what follows it")
	}
}
