package membership

import (
	"encoding/binary"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/internal/errorreply"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// meetings holds the CLUSTER MEET handshakes in progress. A node can join another cluster if it is
// alone, or if its own cluster has no slots (see dissolve.go). topology.Meet decides which of the
// two nodes joins.
//
//	receiver of CLUSTER MEET            target
//	   ├─── hello: who I am ────────────►│
//	   ◄─── party: who I am, whom I join ┤
//	   │ receiver joins: attempt         │
//	   │ target joins: ── invite ───────►│ attempt
//	   │ target redirects: hello to the target's host
//	   │ same cluster: done
//
// A meeting lasts until both nodes are in one cluster, or for meetingTime. The client gets its
// reply when the meeting succeeds or is refused, and after replyTime at the latest. Two members of
// one cluster can meet too, which finds a member that has moved. That meeting succeeds when the
// configuration has the new address.
type meetings struct {
	at       *step.Current
	options  *Options
	settings *Settings

	active []*meeting
	// seedAt is when the node tries its next seed peer.
	seedAt time.Duration
	// seed counts the seed peers tried, and so selects the next one.
	seed int
	// failedSeeds are the seed peers for which a failed meeting has already been logged.
	failedSeeds []netip.AddrPort
	// refusal is the last meeting with a seed peer in which one node did not admit the other. It is
	// nil once that peer has been admitted and has answered.
	refusal *meeting
}

// meeting is one handshake with another node.
type meeting struct {
	// number is sent in each hello and echoed in the answer.
	number uint64
	// at is the address that the meeting began with.
	at netip.AddrPort
	// to is the address that hellos go to now.
	to netip.AddrPort
	// redirects counts the changes of to.
	redirects int
	// peer is the node that answered, or zero.
	peer wire.NodeID
	// helloAt is when the next hello is due.
	helloAt time.Duration
	// replyAt is when the client gets a reply regardless of progress.
	replyAt time.Duration
	// end is when the node gives up.
	end time.Duration
	// answer replies to the client. It is nil if no client is waiting.
	answer func(err error)
	// seeded is set for a meeting with a seed peer, whose failure is logged only once.
	seeded bool
	// challenged is set once the target has asked for a password.
	challenged bool
	// unproved is set once the target has answered without being admitted.
	unproved bool
	// overUDP is set if the hellos travel over UDP.
	overUDP bool
	// checksSeeds is set once it has waited for the other seed peers; see seedCheck.
	checksSeeds bool
	// member is the member that this node looks for on its own, in case it has left for another
	// cluster. It is zero for CLUSTER MEET and for a seed peer.
	member wire.NodeID
}

const (
	maxMeetings        = 64
	maxRedirects       = 16
	helloInterval      = 500 * time.Millisecond
	replyTime          = 5 * time.Second
	meetingTime        = 15 * time.Second
	seedInterval       = 3 * helloInterval
	errTooManyMeetings = errorreply.Error("ERR Too many CLUSTER MEET requests are in progress")
	errMeetUnanswered  = errorreply.Error("ERR No node answered in time at that address and cluster bus port. " +
		"One may still answer, so the outcome is unknown")
	errUDPUnanswered = errMeetUnanswered + ". If a node runs there, the port may be blocked for UDP: " +
		"open it for UDP too, or set cluster-bus-udp no on all nodes"
	errTwoClusters = errorreply.Error("ERR Both nodes belong to clusters of several nodes, which cannot be merged")
)

// MayMeet returns the reason why no further meeting can begin, or nil.
func (n *Node) MayMeet() error {
	if len(n.meetings.active) >= maxMeetings {
		return errTooManyMeetings
	}
	return nil
}

// Meet forms one cluster with the node at a bus address. If answer is not nil, it is called with
// the outcome once the live members have applied the configuration, or that wait has timed out.
func (n *Node) Meet(at netip.AddrPort, answer func(error)) {
	m := n.meetings.begin(at)
	if answer != nil {
		m.answer = func(err error) { n.AfterPropagation(func() { answer(err) }) }
	}
}

// begin adds a meeting whose first hello is due at once.
func (ms *meetings) begin(at netip.AddrPort) *meeting {
	var number [8]byte
	ms.options.fillSecret(number[:])
	m := &meeting{
		number: binary.LittleEndian.Uint64(number[:]), at: at, to: at, overUDP: usesUDP(ms.settings),
		helloAt: ms.at.Now, replyAt: ms.at.Now + replyTime, end: ms.at.Now + meetingTime,
	}
	ms.active = append(ms.active, m)
	return m
}

// meetSeeds starts the meetings with seed peers that are due. A single node tries them one at a
// time and in order, so that nodes that start together choose the same one. A member of a cluster
// without slots tries all of them, and also the other members.
func (n *Node) meetSeeds() {
	if !n.seeksCluster() || n.at.Now < n.meetings.seedAt {
		return
	}
	n.meetings.seedAt = n.at.Now + seedInterval
	if len(n.state.Nodes()) > 1 {
		for _, peer := range n.options.SeedPeers {
			n.meetings.meetSeed(peer, wire.NodeID{})
		}
		for _, id := range n.MemberIDs() { // a member that has left is in a cluster worth joining
			if at, _ := n.busAddresses(id); at.IsValid() && id != n.self {
				n.meetings.meetSeed(at, id)
			}
		}
		return
	}
	n.meetings.meetSeed(n.options.SeedPeers[n.meetings.seed%len(n.options.SeedPeers)], wire.NodeID{})
	n.meetings.seed++
}

// meetSeed begins a short meeting with a seed peer or a member, unless there are too many meetings.
func (ms *meetings) meetSeed(at netip.AddrPort, member wire.NodeID) {
	if len(ms.active) < maxMeetings {
		m := ms.begin(at)
		m.end = ms.at.Now + seedInterval
		m.seeded = true
		m.member = member
	}
}

// seeksCluster reports whether the node should keep meeting its seed peers.
func (n *Node) seeksCluster() bool {
	return (len(n.options.SeedPeers) > 0 || len(n.state.Nodes()) > 1) && n.join.attempt == nil &&
		!n.discovery.inEstablishedCluster(n.state)
}

// SetSeeds records the addresses that the seed peers' names resolve to now, and tries them.
func (n *Node) SetSeeds(at []netip.AddrPort) {
	n.discovery.seeds = slices.Clone(at)
	if n.needsDiscovery() {
		n.discovery.nextAt = n.at.Now
	}
	n.trySeeds(at)
}

// trySeeds meets the nodes at these addresses if this node is looking for a cluster with slots.
// Otherwise it sends them discovery requests if a member has failed.
func (n *Node) trySeeds(at []netip.AddrPort) {
	if n.join.attempt != nil {
		return
	}
	meets, discovers := !n.discovery.inEstablishedCluster(n.state), n.hasFailedMember()
	for _, peer := range at {
		if meets || n.options.Recruits {
			n.meetings.meetSeed(peer, wire.NodeID{})
		}
		if !meets && discovers {
			n.sendDiscoveryRequest(peer)
		}
	}
}

// advanceMeetings sends the hellos and replies that are due, and ends the meetings that time out.
func (n *Node) advanceMeetings() {
	n.meetSeeds()
	for i := 0; i < len(n.meetings.active); {
		m := n.meetings.active[i]
		if n.at.Now >= min(m.replyAt, m.end) && m.timeoutError() == errUDPUnanswered {
			n.udp.meetUnanswered = true
		}
		if n.at.Now >= m.replyAt {
			m.reply(m.timeoutError())
		}
		if n.at.Now >= m.end {
			n.meetings.end(m, m.timeoutError())
			continue
		}
		if n.at.Now >= m.helloAt {
			m.helloAt = n.at.Now + helloInterval
			n.sendMeet(m.to, &meetMessage{kind: meetHello, number: m.number, party: n.join.party(n.view())})
		}
		i++
	}
}

// timeoutError returns the result of a meeting that has timed out: nil if the peer has answered.
func (m *meeting) timeoutError() error {
	switch {
	case !m.peer.IsZero():
		return nil
	case m.unproved:
		return errUnproved
	case m.challenged:
		return errNotAdmitted
	case m.overUDP:
		return errUDPUnanswered
	}
	return errMeetUnanswered
}

// reply answers the client, at most once.
func (m *meeting) reply(err error) {
	if m.answer != nil {
		m.answer(err)
		m.answer = nil
		m.replyAt = step.Never
	}
}

func (ms *meetings) end(m *meeting, err error) {
	m.reply(err)
	isRefusal := m.seeded && (err == errNotAdmitted || err == errUnproved)
	// A seed peer that starts late has failed before, but its refusal must be logged all the same.
	isFirstRefusal := isRefusal && ms.refusal == nil
	if isRefusal {
		ms.refusal = m
	}
	if isNew := !slices.Contains(ms.failedSeeds, m.at); err != nil && (!m.seeded || isNew || isFirstRefusal) {
		if m.seeded && isNew && len(ms.failedSeeds) < maxMeetings {
			ms.failedSeeds = append(ms.failedSeeds, m.at)
		}
		ms.at.Log(step.LogEvent{
			Event: step.MeetFailed, Details: []step.LogField{
				{Name: "address", Value: m.at.String()},
				{Name: "reason", Value: strings.TrimPrefix(err.Error(), "ERR ")},
			},
		})
	}
	for i, other := range ms.active {
		if other == m {
			ms.active = append(ms.active[:i], ms.active[i+1:]...)
			return
		}
	}
}

// endWith ends all meetings with a node. err is nil if they have succeeded.
func (ms *meetings) endWith(node wire.NodeID, err error) {
	for i := 0; i < len(ms.active); {
		if m := ms.active[i]; m.peer == node {
			ms.end(m, err)
		} else {
			i++
		}
	}
}

// party returns this node's description for meet messages.
func (j *joining) party(view clusterView) party {
	p := party{Party: topology.PartyOf(view.state, view.self), databases: view.state.Databases()}
	if j.attempt != nil {
		p.Joining = true
		p.Host = j.attempt.host
		p.hostAt = j.attempt.at
	}
	return p
}

// advanceMeeting takes a meeting's next step after its target has answered.
func (n *Node) advanceMeeting(m *meeting, target party, answer *wire.Envelope, from netip.AddrPort) {
	m.peer = target.Node
	if refusal := n.meetings.refusal; refusal != nil && refusal.at == m.at {
		n.meetings.refusal = nil
	}
	// Nobody asked for a meeting with a member, so it must not undo CLUSTER FORGET or RESET of
	// either node.
	if _, stays := n.state.Node(m.member); !m.member.IsZero() && !stays {
		n.meetings.end(m, nil)
		return
	}
	if err := otherMode(n.options.Databases, target.databases); err != nil {
		n.meetings.end(m, err)
		return
	}
	switch meeting := meet(n.join.party(n.view()).Party, target.Party, n.recruits()); meeting {
	case topology.Together:
		metItself := m.seeded && target.Node == n.self && len(n.state.Nodes()) == 1
		moreSeeds := len(n.options.SeedPeers) > 0 && n.meetings.seed%len(n.options.SeedPeers) != 0
		if metItself && moreSeeds {
			n.meetings.seedAt = n.at.Now // this node is on its own seed list: try the next one now
		}
		// Keep waiting if the target's new address is not committed yet, or if this node may have
		// been forgotten without knowing it.
		if member, _ := n.state.Node(target.Node); member.Boot >= answer.Boot && !answer.Stamp.Newer(n.stamp) {
			n.meetings.end(m, nil)
		}
	case topology.Refused:
		n.meetings.end(m, errTwoClusters)
	case topology.ReceiverJoins:
		if !m.seeded || n.seedsAllow(m, &target, from) {
			n.beginAttempt(&target, from)
		}
	case topology.TargetJoins:
		if !m.member.IsZero() && !n.BootRegistered() {
			return // the member may have been forgotten while this node was down
		}
		n.sendOthers(from, &target)
		n.sendMeet(from, &meetMessage{kind: meetInvite, party: n.join.party(n.view())})
	case topology.TargetRedirects:
		m.redirects++
		if m.redirects <= maxRedirects {
			n.options.Marks.Hit(marks.MeetingRedirected)
			m.to = target.hostAt
			m.helloAt = n.at.Now
		}
	case topology.ReceiverWaits: // until this node's own attempt has ended
	}
}

// recruits reports whether this node, if it is alone and has slots, invites a single node without
// slots instead of joining it. By joining, it would lose its shared users and settings.
func (n *Node) recruits() bool {
	return n.options.Recruits || (n.options.Databases == 0 && len(n.state.Shared()) > 0)
}

// meet is topology.Meet with the exception for a receiver that recruits.
func meet(receiver, target topology.Party, recruits bool) topology.Meeting {
	meeting := topology.Meet(receiver, target)
	onlyReceiverHasSlots := receiver.Slots && !target.Slots
	if recruits && meeting == topology.ReceiverJoins && onlyReceiverHasSlots && !receiver.Joining {
		return topology.TargetJoins
	}
	return meeting
}

func (n *Node) meetingDeadline() time.Duration {
	deadline := step.Never
	for _, m := range n.meetings.active {
		deadline = min(deadline, m.helloAt, m.replyAt, m.end)
	}
	if n.seeksCluster() {
		deadline = min(deadline, n.meetings.seedAt)
	}
	return deadline
}
