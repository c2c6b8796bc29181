package consensus

import (
	"slices"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/ember-cluster/ember/core/wire"
)

// proposal is a pending proposal of this node.
type proposal struct {
	id   ProposalID
	data []byte
	// base is an index that was committed before the first attempt; it is valid if hasBase is set.
	// It never changes, so all attempts share one deduplication window.
	base    uint64
	hasBase bool
	retryAt time.Duration
	// backoff is how long an observer waits for a reply to its latest attempt.
	backoff  time.Duration
	deadline time.Duration
	// redirected is set once a hint has caused this attempt to be resent, so that two nodes cannot
	// bounce it between them. A hint that names another leader is followed all the same.
	redirected bool
	// detourAt is when a member begins to send the proposal through other voters too, and detoured
	// is set once it has.
	detourAt time.Duration
	detoured bool
}

// Answer is the outcome of one of this node's proposals.
type Answer struct {
	ID ProposalID
	// Applied is set if the proposal was applied, exactly once. On a member, the local state
	// machine already reflects it, unless another voter had to relay it. If Applied is false the
	// outcome is unknown: the proposal may have been applied or may be applied later.
	Applied bool
	Index   uint64 // log index at which it was applied
	Result  []byte // returned by StateMachine.Apply
}

// Propose submits a proposal. A later Take returns its Answer. If Propose returns ErrTooLarge,
// ErrBusy or ErrUnderWay, nothing was proposed.
func (m *Machine) Propose(now time.Duration, id ProposalID, data []byte) error {
	return m.propose(now, id, data, m.config.ProposalTimeout, true)
}

// ProposeHastily is Propose with a timeout so short that the outcome is unknown, for a simulation.
// If lost is set, the proposal does not leave this node.
func (m *Machine) ProposeHastily(now time.Duration, id ProposalID, data []byte, lost bool) error {
	if lost {
		return m.propose(now, id, data, m.config.HeartbeatInterval, false)
	}
	return m.propose(now, id, data, time.Millisecond, true)
}

func (m *Machine) propose(now time.Duration, id ProposalID, data []byte, timeout time.Duration, send bool) error {
	m.beginCall(now)
	switch {
	case len(data) > m.config.MaxProposal:
		return ErrTooLarge
	case len(m.proposals) >= m.config.MaxPending || m.proposalBytes()+len(data) > m.config.MaxUncommitted:
		return ErrBusy
	case m.findProposal(id) >= 0:
		return ErrUnderWay
	}
	m.proposals = append(m.proposals, proposal{
		id: id, data: slices.Clone(data), retryAt: m.now + timeout, deadline: m.now + timeout, detourAt: m.now + m.retryInterval(),
	})
	if send {
		m.attempt(&m.proposals[len(m.proposals)-1])
	}
	return nil
}

// proposalBytes returns the total size of this node's pending proposals.
func (m *Machine) proposalBytes() int {
	total := 0
	for i := range m.proposals {
		total += len(m.proposals[i].data)
	}
	return total
}

func (m *Machine) findProposal(id ProposalID) int {
	return slices.IndexFunc(m.proposals, func(p proposal) bool { return p.id == id })
}

func (m *Machine) retryInterval() time.Duration { return m.config.ElectionTimeout / 2 }

// askInterval is how long a node waits for a peer that may be down before it asks the next one.
func (m *Machine) askInterval() time.Duration { return m.config.HeartbeatInterval / 4 }

// attempt sends a proposal towards the leader and schedules its retry.
func (m *Machine) attempt(p *proposal) {
	switch {
	case m.Leader().IsZero(): // when all nodes start at once, the peer may not be up yet
		p.retryAt = m.now + m.askInterval()
	case m.observing(): // an observer is not notified of leader changes
		p.backoff = min(max(2*p.backoff, m.askInterval()), m.retryInterval())
		p.retryAt = m.now + p.backoff
	default:
		p.retryAt = m.now + m.retryInterval()
	}
	if !p.hasBase {
		p.base = max(m.knownCommit, m.applied)
		p.hasBase = max(m.knownCommit, m.applied) > 0
	}
	if m.role == Leader {
		m.submit(m.self, p.id, p.base, p.data)
		return
	}
	to, ok := m.forwardTarget()
	switch {
	case !ok:
	case !p.hasBase:
		m.send(to, packet{kind: packetAsk}, false)
	default:
		m.send(to, packet{kind: packetPropose, id: p.id, base: p.base, data: p.data}, true)
	}
}

// forwardTarget returns where to send a proposal: the leader or, on an observer that knows
// none, the next peer.
func (m *Machine) forwardTarget() (wire.NodeID, bool) {
	if leader := m.Leader(); !leader.IsZero() && leader != m.self {
		return leader, true
	}
	// Just restarted: a hint has arrived, but no message from the leader yet.
	if !m.observing() && !m.hint.IsZero() {
		return m.hint, true
	}
	if !m.observing() || len(m.peers) == 0 {
		return wire.NodeID{}, false
	}
	m.peerCursor = (m.peerCursor + 1) % len(m.peers)
	return m.peers[m.peerCursor], true
}

// retryNow makes all pending proposals retry immediately, after a leader change.
func (m *Machine) retryNow() {
	for i := range m.proposals {
		m.proposals[i].retryAt = min(m.proposals[i].retryAt, m.now)
	}
}

// advanceProposals retries unanswered proposals and fails those that have timed out.
func (m *Machine) advanceProposals() {
	for i := 0; i < len(m.proposals); {
		p := &m.proposals[i]
		if m.now >= p.deadline {
			m.answers = append(m.answers, Answer{ID: p.id})
			m.proposals = slices.Delete(m.proposals, i, i+1)
			continue
		}
		if m.now >= p.retryAt {
			m.forgetHint()
			p.redirected = false
			m.attempt(p)
			m.detour(p)
		}
		i++
	}
}

// detour sends a member's overdue proposal to the next of the other voters, which relays it. The
// member may be cut off from a leader that the others still hear, so no election would help it.
// An observer needs no detour, because it tries its peers in turn anyway.
func (m *Machine) detour(p *proposal) {
	electing := m.leader == 0 && (m.role == Follower || m.role == Candidate)
	if m.now < p.detourAt || m.observing() || m.role == Leader || electing {
		return
	}
	relays := m.relays()
	if len(relays) == 0 || !p.hasBase {
		return
	}
	m.peerCursor = (m.peerCursor + 1) % len(relays)
	p.detoured = true
	m.send(relays[m.peerCursor], packet{kind: packetPropose, id: p.id, base: p.base, data: p.data}, true)
}

// relays returns the nodes that may pass a proposal on to the leader. They include the peers,
// because a member that cannot answer the leader gets no entries, and so may not know the voters.
func (m *Machine) relays() []wire.NodeID {
	relays := m.otherVoters()
	for _, peer := range m.peers {
		if peer != m.self && !slices.Contains(relays, peer) {
			relays = append(relays, peer)
		}
	}
	return slices.DeleteFunc(relays, func(node wire.NodeID) bool { return node == m.Leader() })
}

// forgetHint drops a leader hint that got no reply. An observer then asks its peers in turn, and
// skips that node if it is the next. It continues where it left off, because each peer may name the
// same leader again, while only one of them can reach it.
func (m *Machine) forgetHint() {
	if i := slices.Index(m.peers, m.hint); i >= 0 && i == (m.peerCursor+1)%len(m.peers) {
		m.peerCursor = i
	}
	m.hint = wire.NodeID{}
}

// inflightProposals are the proposals that a leader has accepted and not yet applied.
type inflightProposals struct {
	byID  map[ProposalID]*inflightProposal
	order []ProposalID // the keys of byID, oldest first
	// drafts are the last proposals of order, which raft has not seen yet. It is empty after Take.
	drafts []draft
}

// draft is a proposal encoded as a log entry.
type draft struct {
	id   ProposalID
	data []byte
}

type inflightProposal struct{ nodes []wire.NodeID } // the nodes waiting for the result

func (a *inflightProposals) take(id ProposalID) []wire.NodeID {
	waiting, ok := a.byID[id]
	if !ok {
		return nil
	}
	delete(a.byID, id)
	a.order = slices.Delete(a.order, slices.Index(a.order, id), slices.Index(a.order, id)+1)
	return waiting.nodes
}

// dropInflight forgets the proposals accepted as leader. This node can no longer answer
// them, and their senders will retry elsewhere.
func (m *Machine) dropInflight() {
	m.inflight = inflightProposals{byID: map[ProposalID]*inflightProposal{}}
}

// submit queues a proposal for the leader's log unless it is already there. If too many are in
// flight it does nothing, and the proposer retries.
func (m *Machine) submit(proposer wire.NodeID, id ProposalID, base uint64, data []byte) {
	if _, applied := m.group.find(id); applied {
		m.sendResult(proposer, id)
		return
	}
	if waiting, ok := m.inflight.byID[id]; ok {
		if !slices.Contains(waiting.nodes, proposer) && len(waiting.nodes) < MaxMembers {
			waiting.nodes = append(waiting.nodes, proposer)
		}
		return
	}
	if len(m.inflight.order) >= m.config.MaxPending {
		return
	}
	m.inflight.byID[id] = &inflightProposal{nodes: []wire.NodeID{proposer}}
	m.inflight.order = append(m.inflight.order, id)
	m.inflight.drafts = append(m.inflight.drafts, draft{id, appendProposal(nil, id, base, data)})
}

// proposeDrafts appends the queued proposals as one batch, so that each follower gets one message
// and does one sync. If the batch does not fit, it tries them one at a time.
func (m *Machine) proposeDrafts() {
	drafts := m.inflight.drafts
	m.inflight.drafts = nil
	if len(drafts) == 0 || m.proposeEntries(drafts) {
		return
	}
	for i := range drafts {
		if !m.proposeEntries(drafts[i : i+1]) {
			m.inflight.take(drafts[i].id) // the proposer will retry
		}
	}
}

// proposeEntries passes proposals to raft and reports whether it accepted them. Raft accepts all or
// none.
func (m *Machine) proposeEntries(drafts []draft) bool {
	entries := make([]*pb.Entry, len(drafts))
	for i := range drafts {
		if m.mustWaitForMembers(drafts[i].data) {
			return false
		}
		entries[i] = &pb.Entry{Data: drafts[i].data}
	}
	if m.asserts {
		m.assertDrafts(drafts)
	}
	return m.raft.Step(&pb.Message{Type: pb.MsgProp.Enum(), From: new(m.durable.id), Entries: entries}) == nil
}

// mustWaitForMembers reports whether an entry dismisses a node while the leader may have a change
// of members that it has not applied; see dismisser.
func (m *Machine) mustWaitForMembers(entry []byte) bool {
	changing := m.leaderFrom == 0 || m.applied < m.leaderFrom || m.group.joint() || m.changing > m.applied
	state, dismisses := m.state.(dismisser)
	if !changing || !dismisses {
		return false
	}
	_, _, data, err := readProposal(entry)
	return err == nil && state.Dismisses(data)
}

// handlePropose handles a proposal forwarded by another node.
func (m *Machine) handlePropose(from wire.NodeID, p *packet) {
	if m.role != Leader {
		m.sendHint(from)
		m.recordReferral(from)
		m.relay(from, p)
		return
	}
	m.submit(from, p.id, p.base, p.data)
}

// relay passes another node's proposal on to the leader, which that node may be unable to reach. It
// keeps no state: the proposer retries, and gets the result from any member that has applied it.
// A proposal cannot circle, because a former leader names only a leader of a later term.
func (m *Machine) relay(proposer wire.NodeID, p *packet) {
	if m.observing() {
		return
	}
	if _, applied := m.group.find(p.id); applied {
		m.sendResult(proposer, p.id)
		return
	}
	if leader := m.Leader(); !leader.IsZero() && leader != proposer {
		m.send(leader, packet{kind: packetPropose, id: p.id, base: p.base, data: p.data}, true)
	}
}

// sendHint sends a node the current leader.
func (m *Machine) sendHint(to wire.NodeID) {
	if !m.observing() && m.applied > 0 {
		m.send(to, packet{kind: packetHint, node: m.Leader(), index: m.applied}, false)
	}
}

// A referral is a proposer that this node has sent a hint.
type referral struct {
	node wire.NodeID
	at   time.Duration
}

// recordReferral remembers a proposer for an election timeout, within which it retries.
func (m *Machine) recordReferral(node wire.NodeID) {
	isOld := func(r referral) bool { return r.node == node || m.now > r.at+m.config.ElectionTimeout }
	m.referrals = append(slices.DeleteFunc(m.referrals, isOld), referral{node, m.now})
}

// onNewLeader repeats this node's proposals, and names the leader to those that it has referred to an
// earlier one. An observer would otherwise learn of it only after its backoff.
func (m *Machine) onNewLeader() {
	m.retryNow()
	if m.leader == 0 {
		return
	}
	for _, r := range m.referrals {
		m.sendHint(r.node)
	}
	m.referrals = nil
}

func (m *Machine) handleHint(p *packet) {
	m.knownCommit = max(m.knownCommit, p.index)
	namesAnother := m.observing() && !p.node.IsZero() && p.node != m.hint && p.node != m.self
	if (m.observing() || m.leader == 0) && p.node != m.self && !p.node.IsZero() {
		m.hint = p.node
	}
	if p.node.IsZero() {
		m.campaignSoon()
	}
	for i := range m.proposals {
		if waiting := &m.proposals[i]; !waiting.redirected || namesAnother {
			waiting.redirected = true
			m.attempt(waiting)
		}
	}
}

// complete answers the nodes waiting for a proposal that was just applied. For one that was skipped
// as too late, it only forgets them.
func (m *Machine) complete(id ProposalID) {
	for _, node := range m.inflight.take(id) {
		if node != m.self {
			m.sendResult(node, id)
		}
	}
	m.completeOwn(id)
}

// completeOwn answers this node's own proposal if it is known to be applied.
func (m *Machine) completeOwn(id ProposalID) {
	i := m.findProposal(id)
	d, applied := m.group.find(id)
	if i < 0 || !applied {
		return
	}
	m.answers = append(m.answers, Answer{ID: id, Applied: true, Index: d.index, Result: d.result})
	m.proposals = slices.Delete(m.proposals, i, i+1)
}

// completeAll answers this node's proposals that a restored snapshot shows as applied.
func (m *Machine) completeAll() {
	for _, p := range slices.Clone(m.proposals) {
		m.completeOwn(p.id)
	}
}

// sendResult sends a node the result of its proposal, if that is known to be applied.
func (m *Machine) sendResult(node wire.NodeID, id ProposalID) {
	d, applied := m.group.find(id)
	switch {
	case !applied:
	case node == m.self:
		m.completeOwn(id)
	default:
		m.send(node, packet{kind: packetResult, id: id, index: d.index, data: d.result}, true)
	}
}

// handleResult handles a proposal's result. A member ignores it until it has applied the entry
// itself, unless it comes by a detour: the leader's entries may then never arrive.
func (m *Machine) handleResult(from wire.NodeID, p *packet) {
	m.knownCommit = max(m.knownCommit, p.index)
	i := m.findProposal(p.id)
	if i < 0 {
		return
	}
	relayed := m.proposals[i].detoured && from != m.Leader() && from != m.hint
	if !m.observing() && m.applied < p.index && !relayed {
		return
	}
	m.answers = append(m.answers, Answer{ID: p.id, Applied: true, Index: p.index, Result: p.data})
	m.proposals = slices.Delete(m.proposals, i, i+1)
}
