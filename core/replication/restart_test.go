package replication

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// healthsOf gives all members the same health.
type healthsOf topology.Health

func (h healthsOf) Health(wire.NodeID) topology.Health { return topology.Health(h) }

// A restored log may be of any age, whereas a power loss takes only its end.
func TestOnlyARestoredPrimaryWaitsForAFailedReplicaThatIsNotInSync(t *testing.T) {
	self := wire.NodeID{1}
	for _, boot := range []uint64{2, 1 + restoredGap} {
		m := &Machine{
			start: Start{Self: self, Boot: boot, Since: boot, Healths: healthsOf(topology.Failed)}, options: DefaultOptions(),
			shard:   topology.Shard{Revision: 1, InSync: []wire.NodeID{self}, Starts: []uint64{1}},
			primary: &primaryState{others: []*follower{{id: wire.NodeID{2}}}},
		}
		m.log.reset(Position{Epoch: 3, Number: 7})
		if _, waits := m.awaitedMember(); waits != (boot > 2) {
			t.Errorf("in boot %d, the primary waits: %t", boot, waits)
		}
	}
}

func TestARestartedPrimaryWaitsUntilTheLongestLogIsSynced(t *testing.T) {
	self, at := wire.NodeID{1}, func(number uint64) Position { return Position{Epoch: 3, Number: number} }
	for _, test := range []struct {
		name        string
		own, theirs Position
		durable     uint64
		health      topology.Health
		waits       bool
	}{
		{name: "longer and unsynced", own: at(7), theirs: at(9), waits: true},
		{name: "longer and synced", own: at(7), theirs: at(9), durable: 9},
		{name: "not longer", own: at(9), theirs: at(9)},
		{name: "the only copy", theirs: at(9)},
		{name: "failed since", own: at(7), theirs: at(9), health: topology.Failed},
	} {
		f := &follower{id: wire.NodeID{2}}
		m := &Machine{
			node: silentNode{}, start: Start{Self: self, Boot: 2, Since: 2, Healths: healthsOf(test.health)}, options: DefaultOptions(),
			shard:   topology.Shard{Revision: 1, InSync: []wire.NodeID{self}, Starts: []uint64{1}},
			primary: &primaryState{others: []*follower{f}},
		}
		m.log.reset(test.own)
		m.recordMemberLog(f, 1, &message{end: test.theirs, applied: test.theirs, match: 9, durable: test.durable})
		m.queryMember(f)
		if _, waits := m.awaitedMember(); waits != test.waits {
			t.Errorf("%s: the primary waits: %t", test.name, waits)
		}
	}
}

// The primary's log claims to be intact, and lacks entries that a member has received but not applied.
func TestUncommittedEntriesShowALossOnlyUnderAsynchronousReplication(t *testing.T) {
	own, theirs := Position{Epoch: 3, Number: 4}, Position{Epoch: 3, Number: 6}
	for _, test := range []struct{ async, inSync, short bool }{{true, true, true}, {true, false, false}, {false, true, false}} {
		f := &follower{id: wire.NodeID{2}}
		m := &Machine{primary: &primaryState{others: []*follower{f}}, start: Start{Boot: 2, Since: 1}}
		m.settings.Async = test.async
		m.log.reset(own)
		if test.inSync {
			m.shard.InSync = []wire.NodeID{f.id}
			m.shard.Starts = []uint64{1}
		}
		m.recordMemberLog(f, 1, &message{end: theirs, applied: own})
		if short := m.start.Since == m.start.Boot; short != test.short {
			t.Errorf("%+v: the log counts as short: %t", test, short)
		}
	}
}

// Each intact replica takes over on a yield. Under asynchronous replication, one with a shorter log
// may lack acknowledged writes.
func TestARestartedPrimaryYieldsOnlyToTheLongestIntactLog(t *testing.T) {
	self, long, short := wire.NodeID{1}, wire.NodeID{2}, wire.NodeID{3}
	at := func(number uint64) Position { return Position{Epoch: 3, Number: number} }
	for _, test := range []struct {
		name   string
		async  bool
		since  uint64 // of the longer log, which is intact if that is 1
		health topology.Health
		want   []wire.NodeID
	}{
		{name: "async", async: true, since: 1, want: []wire.NodeID{long}},
		{name: "in-sync", since: 1, want: []wire.NodeID{long, short}},
		{name: "the longer log is not intact", async: true, since: 2, want: []wire.NodeID{long, short}},
		{name: "its member has failed", async: true, since: 1, health: topology.Failed, want: []wire.NodeID{long, short}},
	} {
		node := &receiverRecorder{}
		m := &Machine{
			node: node, start: Start{Self: self, Boot: 2, Since: 2, Healths: healthsOf(test.health)}, options: DefaultOptions(),
			shard:   topology.Shard{Revision: 1, InSync: []wire.NodeID{self, long, short}, Starts: []uint64{1, 1, 1}},
			primary: &primaryState{others: []*follower{{id: long}, {id: short}}}, settings: Settings{Async: test.async},
		}
		m.log.reset(at(5))
		m.recordMemberLog(m.primary.others[0], 2, &message{since: test.since, end: at(6), applied: at(4)})
		m.recordMemberLog(m.primary.others[1], 2, &message{since: 1, end: at(4), applied: at(4)})
		for _, f := range m.primary.others {
			m.queryMember(f)
		}
		if !slices.Equal(node.receivers, test.want) {
			t.Errorf("%s: the primary yields to %v, want %v", test.name, node.receivers, test.want)
		}
	}
}

// receiverRecorder is a Node that records the receiver of each message.
type receiverRecorder struct {
	Node
	receivers []wire.NodeID
}

func (r *receiverRecorder) Send(to wire.NodeID, _ []byte) { r.receivers = append(r.receivers, to) }

func TestOfEqualLogsASyncedOneWins(t *testing.T) {
	end := Position{Epoch: 3, Number: 9}
	for synced := range 3 {
		m := &Machine{primary: &primaryState{}}
		for i := range 3 {
			m.primary.others = append(m.primary.others, &follower{id: wire.NodeID{byte(i + 1)}, end: end, unsynced: i != synced})
		}
		if longest, _ := m.longestLog(); longest.Node != m.primary.others[synced].id {
			t.Errorf("member %d has synced its log, but %v wins", synced+1, longest.Node)
		}
	}
}

// silentNode is a Node whose messages are lost.
type silentNode struct{ Node }

func (silentNode) Send(wire.NodeID, []byte) {}

// loadCounter is a Node that counts the pages of a full sync.
type loadCounter struct {
	Node
	pages int
}

func (n *loadCounter) Load(Page) { n.pages++ }

// A restarted primary may choose a replica for its log, which a late page must then not erase.
func TestAReplicaIgnoresAnEarlierBootOfItsPrimary(t *testing.T) {
	primary, end := wire.NodeID{1}, Position{Epoch: 3, Number: 7}
	for _, restarted := range []bool{false, true} {
		node := &loadCounter{}
		m := &Machine{
			node: node, start: Start{Self: wire.NodeID{2}}, options: DefaultOptions(), applied: end,
			shard: topology.Shard{Epoch: 3, Revision: 1, Primary: primary, InSync: []wire.NodeID{primary}, Starts: []uint64{1}},
		}
		m.log.reset(end)
		if restarted {
			m.handlePrimary(2, &message{kind: messageYield, since: 2})
		}
		m.handlePrimary(1, &message{kind: messagePage, syncID: 1, after: Position{Epoch: 3, Number: 9}})
		if kept := node.pages == 0 && !m.Incomplete() && m.End() == end; kept != restarted {
			t.Errorf("the primary has restarted: %t, the replica keeps its log: %t", restarted, kept)
		}
	}
}

// A first page that was sent to an earlier boot may arrive after the primary has continued from the
// replica's log, and has added it to the in-sync set.
func TestALateFirstPageDoesNotEraseALogThatHasMatched(t *testing.T) {
	primary, end := wire.NodeID{1}, Position{Epoch: 3, Number: 7}
	for _, stamp := range []time.Duration{4, 5, 6} {
		node := &loadCounter{}
		m := &Machine{
			node: node, start: Start{Self: wire.NodeID{2}}, options: DefaultOptions(), applied: end,
			shard: topology.Shard{Epoch: 3, Revision: 1, Primary: primary, InSync: []wire.NodeID{primary}, Starts: []uint64{1}},
		}
		m.log.reset(end)
		m.handlePrimary(1, &message{kind: messageEntries, stamp: 5, after: end})
		m.handlePrimary(1, &message{kind: messageBeacon, stamp: 9}) // passes a page in parts
		m.handlePrimary(1, &message{kind: messagePage, stamp: stamp, syncID: 1, after: Position{Epoch: 3, Number: 4}})
		if erased := node.pages > 0; erased != (stamp > 5) {
			t.Errorf("the page has stamp %d, the replica erases its log: %t", stamp, erased)
		}
	}
}

// A page that neither begins nor continues a full sync leaves the data alone.
func TestAStrayPageIsNotLoaded(t *testing.T) {
	for name, syncID := range map[string]uint64{"without a full sync": 0, "after the last page": 1} {
		m, _ := replicaOfOnePrimary(true)
		node := &loadCounter{}
		m.node = node
		m.replica.syncID, m.replica.pages = syncID, syncID
		page := message{kind: messagePage, epoch: 1, stamp: 1, syncID: syncID, pages: syncID, after: m.End()}
		_, malformed := errors.AsType[*wire.Error](m.Receive(0, m.shard.Primary, 1, page.append(nil)))
		if node.pages > 0 || malformed != (syncID == 0) {
			t.Errorf("%s: the replica loads %d pages, and the message is malformed: %t", name, node.pages, malformed)
		}
	}
}

// A replica would apply and show those entries, although a restart may still lose them.
func TestInheritedEntriesCommitOnlyWithTheFirstOfTheEpoch(t *testing.T) {
	self := wire.NodeID{1}
	for stored, want := range map[uint64]uint64{8: 7, 9: 9} {
		m := &Machine{
			start: Start{Self: self, Boot: 1, Since: 1}, options: DefaultOptions(), committed: 7, durable: stored,
			shard:   topology.Shard{Epoch: 3, Revision: 1, Primary: self, InSync: []wire.NodeID{self}, Starts: []uint64{1}},
			primary: &primaryState{phase: primaryWaiting, tail: 9},
		}
		m.log.reset(Position{Epoch: 2, Number: 7})
		m.options.Always = true
		m.log.append(Entry{Position: Position{Epoch: 2, Number: 8}})
		m.log.append(Entry{Position: Position{Epoch: 3, Number: 9}})
		if m.commit(); m.committed != want {
			t.Errorf("with entry %d stored, the commit point is %d, want %d", stored, m.committed, want)
		}
	}
}

// The replica's last answer may have gone to the primary before the restarted one, which then still
// holds its lease.
func TestARestartedPrimaryWaivesTheGraceOnlyIfItHasCommitted(t *testing.T) {
	primary, self := wire.NodeID{1}, wire.NodeID{2}
	for _, epoch := range []uint64{2, 3} {
		m := &Machine{
			start: Start{Self: self, Boot: 1, Since: 1}, options: DefaultOptions(), committed: 7, promised: 5,
			shard: topology.Shard{Epoch: 3, Revision: 1, Primary: primary, InSync: []wire.NodeID{primary, self}, Starts: []uint64{1, 1}},
		}
		m.log.reset(Position{Epoch: epoch, Number: 7})
		m.handlePrimary(2, &message{kind: messageYield, since: 2})
		if waived := m.promised == longAgo; waived != (epoch == 3) || !m.TakesOver() {
			t.Errorf("committed in epoch %d, waived: %t, takes over: %t", epoch, waived, m.TakesOver())
		}
	}
}

func TestOnlyAWitnessOfAnEpochsEndVouchesForAllOfIt(t *testing.T) {
	end, beyond := Position{Epoch: 3, Number: 7}, Position{Epoch: 3, Number: 9}
	for name, test := range map[string]struct {
		beacons uint64
		silence time.Duration
		vouches bool
	}{
		"an ordinary failover": {1, 3 * time.Second, true},
		"after a restart":      {0, 3 * time.Second, false},
		"after a partition":    {1, time.Minute, false},
	} {
		m := &Machine{options: DefaultOptions(), now: test.silence, shard: topology.Shard{Epoch: 4}, coverage: coverage{sinceEpoch: 3}}
		m.announcements = test.beacons
		m.log.reset(end)
		if m.limitCoverage(&m.shard); !m.coverage.covers(end) || m.coverage.covers(beyond) != test.vouches {
			t.Errorf("%s: %+v", name, m.coverage)
		}
	}
}

// stateRecorder is a Node that keeps a replica's answers.
type stateRecorder struct {
	Node
	answers []message
}

func (n *stateRecorder) Send(_ wire.NodeID, payload []byte) {
	if m, err := decodeMessage(payload); err == nil && m.kind == messageState {
		n.answers = append(n.answers, m)
	}
}

func TestTheFirstAnswerToARestartedPrimaryHasTheDump(t *testing.T) {
	primary, self, dumped := wire.NodeID{1}, wire.NodeID{2}, Position{Epoch: 3, Number: 7}
	node := &stateRecorder{}
	m := &Machine{
		node: node, start: Start{Self: self, Boot: 2, Since: 2, Dumped: dumped}, options: DefaultOptions(),
		shard:   topology.Shard{Epoch: 4, Revision: 1, Primary: primary, InSync: []wire.NodeID{primary, self}, Starts: []uint64{1, 1}},
		replica: replica{beatAt: Never, ack: ackDue}, // as at the start of an epoch
	}
	m.advanceReplica()
	m.handlePrimary(2, &message{kind: messageYield, since: 2})
	m.advanceReplica()
	if len(node.answers) == 0 || node.answers[0].end != dumped {
		t.Errorf("the answers are %+v", node.answers)
	}
}

// Only a fork of the configuration gives two primaries the same epoch.
func TestAReplicaSavesDataThatAreAheadOfItsPrimary(t *testing.T) {
	for applied, erases := range map[Position]bool{
		{Epoch: 3, Number: 7}: true, {Epoch: 3, Number: 8}: false, {Epoch: 4, Number: 2}: false,
	} {
		node := &loadCounter{}
		m := &Machine{
			node: node, start: Start{MayDiscard: func() bool { return false }}, applied: applied,
			shard: topology.Shard{Epoch: 3}, replica: replica{covered: 1},
		}
		m.loadPage(&message{syncID: 1, after: Position{Epoch: 3, Number: 7}})
		if erased := node.pages > 0; erased != erases {
			t.Errorf("at %v, the replica erases its data unsaved: %t", applied, erased)
		}
	}
}

func TestWhichGraceANewPrimaryWaitsFor(t *testing.T) {
	const processBegan, machineBegan, answered = time.Second, 3 * time.Second, 4 * time.Second
	for name, test := range map[string]struct {
		change func(m *Machine, before *topology.Shard)
		from   time.Duration
	}{
		"it renews an epoch in which it has written": {func(*Machine, *topology.Shard) {}, longAgo},
		"it has not written in that epoch": {func(m *Machine, _ *topology.Shard) {
			m.log.append(Entry{Position: Position{Epoch: 1, Number: 2}})
		}, processBegan},
		"its last write is of an earlier epoch": {func(_ *Machine, before *topology.Shard) { before.Epoch++ }, processBegan},
		"it has skipped a revision":             {func(m *Machine, _ *topology.Shard) { m.shard.Revision++ }, processBegan},
		"it was a replica": {func(_ *Machine, before *topology.Shard) {
			before.Primary = before.InSync[1]
		}, processBegan},
		"it was restored from a backup": {func(m *Machine, _ *topology.Shard) { m.start.Boot += restoredGap }, machineBegan},
		"it has answered a beacon": {func(m *Machine, _ *topology.Shard) {
			m.announcements = 1
			m.promised = answered
		}, answered},
	} {
		m, _ := primaryWithReplicas(t, 1)
		m.Append(0, []byte("x"), 1)
		m.shard.Primary = m.start.Self
		before := m.shard
		m.shard.Revision++
		m.start.Boot++
		m.start.Now = machineBegan
		m.start.Uptime = machineBegan - processBegan
		m.promised = machineBegan
		test.change(m, &before)
		m.shortenGrace(&before)
		if m.promised != test.from {
			t.Errorf("%s: the grace period counts from %v, want %v", name, m.promised, test.from)
		}
	}
}
