package replication

import (
	"errors"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// proposingNode counts proposals, and refuses them if err is set.
type proposingNode struct {
	droppingNode
	err       error
	proposals int
}

func (n *proposingNode) Propose(topology.Command, func(topology.Result, error)) error {
	n.proposals++
	return n.err
}

// replicaOfOnePrimary returns the first boot of a replica whose log ends at 1/5.
func replicaOfOnePrimary(inSync bool) (*Machine, *proposingNode) {
	primary, self, node := wire.NodeID{1}, wire.NodeID{2}, &proposingNode{}
	m := &Machine{
		node: node, start: Start{Self: self, Boot: 1, Since: 1}, options: DefaultOptions(), applied: Position{Epoch: 1, Number: 5},
		shard: topology.Shard{Epoch: 1, Revision: 3, Primary: primary, InSync: []wire.NodeID{primary}, Starts: []uint64{1}},
	}
	if inSync {
		m.shard.InSync, m.shard.Starts = append(m.shard.InSync, self), append(m.shard.Starts, 1)
	}
	m.log.reset(m.applied)
	m.replica.matched = true
	return m, node
}

func TestMalformedMessagesAreRefused(t *testing.T) {
	entries := func(data ...byte) []byte { return (&message{kind: messageEntries, data: data}).append(nil) }
	for name, payload := range map[string][]byte{
		"unknown kind":               {messageOffer + 1, 0, 0},
		"unknown flag of a sync":     append((&message{kind: messageSync}).append(nil), 2),
		"unknown fitness":            (&message{kind: messageStanding, standing: standing{fitness: Stalled + 1}}).append(nil),
		"entry without mutations":    entries(1, 0, 0),
		"entry shorter than it says": entries(1, 1, 9),
	} {
		m, _ := replicaOfOnePrimary(true)
		if _, typed := errors.AsType[*wire.Error](m.Receive(0, m.shard.Primary, 1, payload)); !typed {
			t.Errorf("%s: there is no *wire.Error", name)
		}
	}
}

func TestReplicaAcceptsOnlyAnOfferThatLosesNothing(t *testing.T) {
	for name, change := range map[string]func(*Machine, *message){
		"":                 func(*Machine, *message) {},
		"another revision": func(_ *Machine, offer *message) { offer.revision-- },
		"another boot":     func(_ *Machine, offer *message) { offer.boot++ },
		"a longer log":     func(_ *Machine, offer *message) { offer.after.Number++ },
		"incomplete data":  func(m *Machine, _ *message) { m.data = dataVoid },
		"a failed disk":    func(m *Machine, _ *message) { m.observed.Fitness = Stalled },
		"an unsynced log":  func(m *Machine, _ *message) { m.start.SyncLog = func() bool { return false } },
	} {
		m, node := replicaOfOnePrimary(false)
		offer := &message{kind: messageOffer, revision: m.shard.Revision, boot: 1, after: m.log.last()}
		change(m, offer)
		m.handleOffer(offer)
		if accepts := node.proposals > 0; accepts != (name == "") {
			t.Errorf("with %q the replica proposes itself: %t", name, accepts)
		}
	}
}

func TestFailoversThatAreRefused(t *testing.T) {
	primary, _ := primaryWithOneReplica(true)
	outsider, _ := replicaOfOnePrimary(false)
	incomplete, _ := replicaOfOnePrimary(false)
	incomplete.data = dataVoid
	cutOff, node := replicaOfOnePrimary(false)
	node.err = errors.New("no voter is known")
	for name, test := range map[string][2]error{
		"FORCE at the primary":      {primary.Force(), ErrIsPrimary},
		"FORCE out of sync":         {outsider.Force(), ErrNotInSync},
		"TAKEOVER at the primary":   {primary.TakeOver(), ErrIsPrimary},
		"TAKEOVER in a full sync":   {incomplete.TakeOver(), ErrIncomplete},
		"TAKEOVER without a quorum": {cutOff.TakeOver(), ErrNotDecidable},
	} {
		if !errors.Is(test[0], test[1]) {
			t.Errorf("%s: got %v, want %v", name, test[0], test[1])
		}
	}
}

// A proposal that has never left the node cannot commit, so the node must not wait for it.
func TestUnsentProposalIsNotPending(t *testing.T) {
	replica, node := replicaOfOnePrimary(true)
	node.err = errors.New("no voter is known")
	for range 2 {
		if err := replica.Force(); err != nil {
			t.Fatal(err)
		}
	}
	if node.proposals != 2 {
		t.Errorf("two failovers make %d proposals", node.proposals)
	}

	primary, f := primaryWithOneReplica(false)
	primary.node = node
	joining := []topology.InSyncReplica{{Node: f.id, Boot: 1}}
	primary.proposeInSync(append(joining, primary.self()), joining)
	if p := primary.primary; p.proposing || len(p.adding) > 0 {
		t.Errorf("the primary is proposing: %t, and adding %v", p.proposing, p.adding)
	}
}

func TestReplicaConfirmsNothing(t *testing.T) {
	m, _ := replicaOfOnePrimary(true)
	if len(m.Members()) > 0 {
		t.Error("a replica reports the health of a member")
	}
	if have, synced := m.Acks(1); have+synced > 0 || m.confirmed() != longAgo || m.Confirms(m.Confirm()) {
		t.Errorf("a replica counts %d acknowledgements, or confirms a read", have+synced)
	}
}

func TestAnswerWithoutAStampGivesNoLease(t *testing.T) {
	m, f := primaryWithOneReplica(true)
	m.now = time.Millisecond
	m.resetPrimary().others = []*follower{f}
	f.confirmed = noAnswer
	if m.confirmed() != longAgo {
		t.Errorf("the primary is confirmed at %v", m.confirmed())
	}
}

func TestAppliedEntriesAreNeverTruncated(t *testing.T) {
	m, _ := replicaOfOnePrimary(true)
	first := m.applied
	m.log.append(Entry{Position{Epoch: 1, Number: 6}, []byte("applied")})
	m.applied = m.log.last()
	rival := appendEntry(nil, first, &Entry{Position{Epoch: 2, Number: 6}, []byte("rival")})
	m.appendEntries(&message{kind: messageEntries, after: first, data: rival})
	if m.log.last() != m.applied || m.replica.match > 0 {
		t.Errorf("the log ends at %v, and matches up to %d", m.log.last(), m.replica.match)
	}
}

func TestMessagesOfAnEarlierBootAreIgnored(t *testing.T) {
	primary, f := primaryWithOneReplica(true)
	f.boot = 2
	primary.handleStanding(f, 1, standing{fitness: Stalled})
	if primary.Busy(0, f.id, 1) || f.heard.fitness != Fit {
		t.Error("the primary heeds an earlier boot of its replica")
	}

	replica, node := replicaOfOnePrimary(true)
	replica.shard.Starts[0] = 2
	replica.handleYield(1, &message{kind: messageYield, stamp: 1})
	if replica.replica.yield != notYielded || node.proposals > 0 {
		t.Error("the replica heeds an earlier boot of its primary")
	}
}

// A replica that is stopping may stay in the set for a moment, but not one whose disk has failed.
func TestStoppingReplicaThatStallsIsReviewedAtOnce(t *testing.T) {
	m, f := primaryWithOneReplica(true)
	m.handleStanding(f, 1, standing{fitness: Stopping})
	m.primary.reviewDue = false
	m.handleStanding(f, 1, standing{fitness: Stalled})
	if !m.primary.reviewDue {
		t.Error("the primary does not review its in-sync set")
	}
}

func TestPromptReplicaIsTheBetterSuccessor(t *testing.T) {
	prompt, late := &follower{confirmed: 1}, &follower{confirmed: 2}
	makeSlow(late)
	if !prompt.succeedsBefore(late) || late.succeedsBefore(prompt) {
		t.Error("the slow replica succeeds first")
	}
}

func TestFullSyncResumesIfTheOldCopyIsLost(t *testing.T) {
	m, _ := replicaOfOnePrimary(false)
	kept := true
	m.data = dataVoid
	m.start.HasOldCopy = func() bool { return kept }
	if !m.revert("the primary is silent") {
		t.Fatal("the replica does not need its old copy")
	}
	kept = false
	if _, needed := m.NeedsOldCopy(); needed {
		t.Error("the replica needs a copy that it has lost")
	}
	if m.data != dataReverting {
		t.Errorf("a query has made the data %v", m.data)
	}
	if m.Tick(m.now); m.data != dataVoid {
		t.Errorf("after a step, the data are %v", m.data)
	}
}

func TestOnlyAStepEndsAPrimarysWait(t *testing.T) {
	m := &Machine{
		options: DefaultOptions(), shard: topology.Shard{InSync: []wire.NodeID{{1}}},
		primary: &primaryState{phase: primaryWaiting, from: time.Second},
	}
	if m.Leased(time.Second) || m.Serves() || m.now != 0 {
		t.Errorf("after a query, the primary is %v at %v", m.primary.phase, m.now)
	}
	if m.Tick(time.Second); !m.Leased(time.Second) {
		t.Errorf("after a step, the primary is %v", m.primary.phase)
	}
}
