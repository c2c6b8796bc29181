package shard

import (
	"bytes"
	"slices"
	"testing"

	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/store/datalog"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

func (n *testNode) expectRoles(t *testing.T, want ...Role) {
	t.Helper()
	if !slices.Equal(n.roles, want) {
		t.Errorf("the roles were %v, want %v", n.roles, want)
	}
}

func TestWriteCommitsOnceTheReplicaHasIt(t *testing.T) {
	p, primary, replica := newReplicatedPair(t)
	p.step(primary, func() { primary.set("a") })
	written := primary.Log().Last()
	if !primary.Commits.Withholds(written) {
		t.Fatal("the write is committed before the replica has it")
	}
	p.until("the write commits", func() bool { return !primary.Commits.Withholds(written) })
	p.until("the replica applies it", func() bool { return replica.space.Len() == 1 })
}

// A replica needs one sync for a write. The record that it was applied gets another only on request.
func TestOnlyTheAppliedPositionIsLazy(t *testing.T) {
	for name, sync := range map[string]func(*testNode){"soon": (*testNode).SyncSoon, "now": (*testNode).SyncNow} {
		t.Run(name, func(t *testing.T) {
			p, primary, replica := newReplicatedPair(t)
			p.step(replica, replica.Hold)
			p.step(primary, func() { primary.set("a") })
			isLazy := func(e step.Effect) bool { return e.Lazy }
			p.until("the replica knows of the commit", func() bool {
				return replica.machine.Committed() == primary.machine.End().Number
			})
			if p.lazyAppends > 0 {
				t.Error("the write or its entry is lazy")
			}
			p.step(replica, replica.Release) // applies the entry
			if !slices.ContainsFunc(replica.pending, isLazy) {
				t.Fatal("the applied position is not lazy")
			}
			p.step(replica, func() { sync(replica) })
			if !slices.ContainsFunc(replica.pending, func(e step.Effect) bool { return e.Kind == step.Sync }) {
				t.Error("a request for a sync waits for the lazy record's delay")
			}
		})
	}
}

func TestPrimaryRegainsItsLeaseWithoutASilentReplica(t *testing.T) {
	p, primary, _ := newReplicatedPair(t)
	p.cut = true
	p.until("the replica is out of sync", func() bool { return len(primary.ownShard().InSync) == 1 })
	primary.expectRoles(t, LeaseLost, Serving)
}

func TestLeaseTimesOutIfTheReplicaMustStayInSync(t *testing.T) {
	p, primary, _ := newReplicatedPair(t)
	p.step(primary, func() {
		primary.settings.MinInSync = 2
		primary.SettingsChanged()
	})
	p.cut = true
	p.until("the lease times out", func() bool { return primary.Status.LeaseTimedOut })
	if primary.abandoned != 1 || primary.Lease.WhyDown() == "" {
		t.Errorf("replies were abandoned %d times, and the reason is %q", primary.abandoned, primary.Lease.WhyDown())
	}
	primary.expectRoles(t, LeaseLost, LeaseTimedOut)
}

func TestHandoverPausesWritesAndSwapsTheRoles(t *testing.T) {
	p, primary, replica := newReplicatedPair(t)
	p.step(replica, func() {
		if err := replica.Failovers.Begin(command.Coordinated); err != nil {
			t.Fatal(err)
		}
	})
	paused := false
	p.until("the replica serves", func() bool {
		paused = paused || primary.Status.WritesPaused
		return replica.Status.Role == Serving
	})
	if !paused || !primary.Status.Replica() {
		t.Errorf("writes were paused: %t, and the former primary is %v", paused, primary.Status.Role)
	}
}

func TestHeldReplicaAcknowledgesWithoutApplying(t *testing.T) {
	p, primary, replica := newReplicatedPair(t)
	p.step(replica, replica.Hold)
	p.step(primary, func() { primary.set("a") })
	end := primary.machine.End().Number
	p.until("the replica knows of the commit", func() bool { return replica.machine.Committed() == end })
	if replica.space.Len() != 0 {
		t.Error("the replica's data have changed during Hold")
	}
	if p.step(replica, replica.Release); replica.space.Len() != 1 {
		t.Error("Release has not applied the committed entry")
	}
}

func TestHeldWritesBecomeOneEntry(t *testing.T) {
	p, primary, replica := newReplicatedPair(t)
	p.step(primary, func() {
		primary.set("a")
		primary.Hold()
	})
	end := p.clock.Now + 3*primary.timing.Grace
	p.until("several leases have passed", func() bool { return p.clock.Now > end })
	if replica.space.Len() != 0 {
		t.Error("the replica has half of a script")
	}
	p.step(primary, func() {
		primary.set("b")
		primary.Release()
	})
	p.until("the replica has keys", func() bool { return replica.space.Len() > 0 })
	if keys := replica.space.Len(); keys != 2 {
		t.Errorf("the replica has applied %d of 2 writes", keys)
	}
	primary.expectRoles(t)
}

func TestDeposedPrimaryDiscardsItsHeldWrites(t *testing.T) {
	p, primary, replica := newReplicatedPair(t)
	p.step(primary, func() {
		primary.set("a")
		primary.Hold()
	})
	p.step(replica, func() {
		if err := replica.Failovers.Begin(command.Takeover); err != nil {
			t.Fatal(err)
		}
	})
	p.until("the primary is deposed", func() bool { return primary.Status.Role == Deposed })
	p.step(primary, func() {
		primary.set("b")
		primary.Release()
	})
	p.until("it is in sync again", func() bool { return len(replica.ownShard().InSync) == 2 })
	if keys := primary.space.Len() + replica.space.Len(); keys != 0 {
		t.Errorf("%d keys of the script are left", keys)
	}
	primary.expectRoles(t, Deposed, Replica)
}

func TestReplicationBeginsAfterHeldWrites(t *testing.T) {
	p := newPair(t)
	primary, replica := p.nodes[0], p.nodes[1]
	p.step(primary, func() {
		primary.set("a")
		primary.Hold()
	})
	p.addReplica()
	p.until("the primary knows of its replica", func() bool { return primary.Status.Replicated })
	p.step(primary, func() {
		primary.set("b")
		primary.Release()
	})
	p.until("the replica has both keys", func() bool { return replica.space.Len() == 2 })
	primary.expectRoles(t, Alone, Finishing, Serving)
}

// A spare that has become a replica may restart with a configuration in which it is still alone.
// It must not act as a primary and expire keys, until it knows its shard.
func TestPositionInAnotherShardCountsUntilTheBootIsRegistered(t *testing.T) {
	p := newPair(t)
	restarted := p.newNode(p.initial.Nodes()[1], p.initial)
	for n, registered := range map[*testNode]bool{restarted: false, p.nodes[1]: true} {
		place := &n.entries.recovered.Place
		place.Shard = p.initial.Shards()[0].ID
		place.Epoch = 1
		p.step(n, n.OnConfig)
		if n.placement.replicated == registered {
			t.Errorf("registered: %t, but it acts as a member of a replicated shard: %t", registered, n.placement.replicated)
		}
		// A spare changes its keys, so it must not resume from that position if it returns.
		if discarded := place.Epoch == 0; discarded != registered {
			t.Errorf("registered: %t, but it has discarded the position: %t", registered, discarded)
		}
	}
}

// A former primary's own entries may have the numbers with which keys arrive at its successor. Its
// full sync may then end before those entries.
func TestDivergedEntriesMakeNoSlotReadable(t *testing.T) {
	p, former, successor := newReplicatedPair(t)
	for _, key := range []string{"a", "b", "c", "d"} {
		p.step(former, func() { former.set(key) })
	}
	former.pending = slices.DeleteFunc(former.pending, func(e step.Effect) bool { return e.Kind == step.SendStream })
	p.step(successor, func() {
		if err := successor.Failovers.Begin(command.Takeover); err != nil {
			t.Fatal(err)
		}
	})
	p.until("the primary is replaced", func() bool { return former.Status.Replica() })
	p.step(former, former.Hold) // delays the full sync
	p.until("it hears a commit point", func() bool {
		announced, _ := former.machine.Announcement()
		return announced > 0
	})
	if keys := former.space.Len(); keys != 4 || former.Reads.settled(0) {
		t.Fatalf("it has %d keys of its own history, and their slots are readable: %t", keys, former.Reads.settled(0))
	}
	p.step(former, former.Release)
	p.until("the full sync makes the slots readable", func() bool { return former.Reads.settled(0) })
}

// The commit point that a replica knows may be older than a message that it has ignored, such as
// one from a new epoch.
func TestIgnoredMessageMakesNoSlotReadable(t *testing.T) {
	p, primary, replica := newReplicatedPair(t)
	p.step(primary, func() { primary.set("a") })
	p.until("the replica has the key", func() bool { return replica.env.Space.Len() > 0 })
	reads, stamp := &replica.Reads, replica.cluster.State().Stamp()
	reads.arriving.Add(5)
	reads.arrivedIn = stamp
	reads.arrivedBy = 0
	reads.onPrimaryMessage(stamp, false)
	if !reads.arriving.Contains(5) {
		t.Fatal("the slot is readable")
	}
	p.until("a beacon makes the slot readable", func() bool { return reads.arriving.Empty() })
}

// A rewrite releases the older records. Replication later applies the entries that a restart has
// found without logging them again, so a rewrite before it begins must keep them.
func TestRewriteBeforeReplicationKeepsTheRecoveredEntries(t *testing.T) {
	p := newPair(t)
	n := p.newNode(p.initial.Nodes()[1], p.initial)
	recovered := &n.entries.recovered
	recovered.Place.Shard = p.initial.Shards()[0].ID
	recovered.Place.Epoch = 1
	recovered.Tail = []datalog.Entry{{Epoch: 1, Number: 1, Data: []byte("unapplied")}}
	p.step(n, n.entries.rewrite)
	hasEntry := func(e step.Effect) bool { return e.Log == step.DataLog && bytes.Contains(e.Bytes, []byte("unapplied")) }
	if !slices.ContainsFunc(n.pending, hasEntry) {
		t.Error("the entry is not logged again")
	}
}

// The last position in the log may already say that the data have none, as after a full sync that
// has only just ended. Entries that were logged since must still not be applied to the next one's
// data.
func TestFullSyncDiscardsTheLoggedEntries(t *testing.T) {
	p := newPair(t)
	n := p.nodes[1]
	n.marks = nil // the page comes from no replication machine, which assertions would notice
	p.step(n, n.entries.discard)
	unapplied := replication.Entry{Position: replication.Position{Epoch: 1, Number: 1}, Data: []byte("unapplied")}
	p.step(n, func() { n.entries.write(replication.Position{}, unapplied) })
	p.step(n, func() { replicationHost{store: &n.Store}.Load(replication.Page{First: true, Last: true}) })
	var kinds []datalog.Kind
	for _, e := range n.pending {
		if e.Kind == step.Append && e.Log == step.DataLog {
			kinds = append(kinds, datalog.Kind(e.Bytes[0]))
		}
	}
	if entry := slices.Index(kinds, datalog.KindEntry); entry < 0 || !slices.Contains(kinds[entry:], datalog.KindApplied) {
		t.Errorf("the log has the records %v, want an entry and then a position", kinds)
	}
}

// A restart drops the entries that the log does not call applied once the data lose their position.
// The node may have applied some earlier in the same step.
func TestAppliedEntriesAreRecordedBeforeThePositionIsLost(t *testing.T) {
	losses := map[string]func(*testing.T, *testNode){
		"full sync": func(_ *testing.T, n *testNode) {
			n.marks = nil // the page comes from no replication machine, which assertions would notice
			replicationHost{store: &n.Store}.Load(replication.Page{First: true})
		},
		"other shard": func(t *testing.T, n *testNode) {
			state := n.cluster.State()
			other := topology.ShardSpec{ID: topology.ShardID{3}, Epoch: 9, Nodes: state.Nodes()}
			moved, err := topology.Build(wire.ClusterID{9}, other)
			if err != nil {
				t.Fatal(err)
			}
			n.machine.Marks = nil // the configuration does not follow from the last one
			n.machine.Follow(n.at.Now, moved)
			n.entries.recordApplied()
		},
	}
	for name, losePosition := range losses {
		t.Run(name, func(t *testing.T) {
			p, primary, replica := newReplicatedPair(t)
			p.step(replica, replica.Hold)
			p.step(primary, func() { primary.set("a") })
			end := primary.machine.End()
			p.until("the replica knows of the commit", func() bool { return replica.machine.Committed() == end.Number })
			replica.Release() // applies the entry
			losePosition(t, replica)

			want := datalog.AppliedPosition{Shard: primary.ownShard().ID, Epoch: end.Epoch, Number: end.Number}
			_, data, _ := replica.log.Next()
			record, err := datalog.DecodeRecord(data)
			if err != nil || record.Kind != datalog.KindApplied || !bytes.Equal(record.Body, want.Append(nil)) {
				t.Errorf("the next record is %+v (%v), want the position %+v", record, err, want)
			}
		})
	}
}
