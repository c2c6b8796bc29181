package membership

import (
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/step"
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
	meetings []*meeting
	// seedAt is when the node tries its next seed peer.
	seedAt time.Duration
	// seed counts the seed peers tried, and so selects the next one.
	seed int
	// failedSeeds are the seed peers for which a failed meeting has already been logged.
	failedSeeds []netip.AddrPort
}

// meeting is one handshake with another node.
type meeting struct {
	// number is sent in each hello and echoed in the answer.
	number uint64
	// at is the address that the meeting began with, and to the one that hellos go to now.
	at, to netip.AddrPort
	// redirects counts the changes of to.
	redirects int
	// peer is the node that answered, or zero.
	peer wire.NodeID
	// helloAt is when the next hello is due, replyAt when the client gets a reply regardless of
	// progress, and end when the node gives up.
	helloAt, replyAt, end time.Duration
	// answer replies to the client. It is nil if no client is waiting.
	answer func(err error)
	// seeded is set for a meeting with a seed peer, whose failure is logged only once.
	seeded bool
}

const (
	maxMeetings        = 64
	maxRedirects       = 16
	helloInterval      = 500 * time.Millisecond
	replyTime          = 5 * time.Second
	meetingTime        = 15 * time.Second
	seedInterval       = 3 * helloInterval
	errTooManyMeetings = command.Error("ERR Too many meetings are under way")
	errMeetUnanswered  = command.Error("ERR No node has answered in time at that address and port for other nodes. One still may: the outcome is unknown")
	errTwoClusters     = command.Error("ERR The node is in another cluster of several nodes, and so is this one: they cannot be made one")
)

// MayMeet returns the reason why no further meeting can begin, or nil.
func (n *Node) MayMeet() error {
	if len(n.meetings.meetings) >= maxMeetings {
		return errTooManyMeetings
	}
	return nil
}

// Meet forms one cluster with the node at a bus address. If answer is not nil, it is called with
// the outcome once the live members have applied the configuration, or that wait has timed out.
func (n *Node) Meet(at netip.AddrPort, answer func(error)) {
	m := n.beginMeeting(at)
	if answer != nil {
		m.answer = func(err error) { n.AfterPropagation(func() { answer(err) }) }
	}
}

// beginMeeting adds a meeting whose first hello is due at once.
func (n *Node) beginMeeting(at netip.AddrPort) *meeting {
	m := &meeting{
		number: n.options.Random.Uint64(), at: at, to: at,
		helloAt: n.at.Now, replyAt: n.at.Now + replyTime, end: n.at.Now + meetingTime,
	}
	n.meetings.meetings = append(n.meetings.meetings, m)
	return m
}

// meetSeeds starts the meetings with seed peers that are due. A single node tries them one at a
// time and in order, so that nodes that start together choose the same one. A member of a cluster
// without slots tries all of them, and also the other members.
func (n *Node) meetSeeds() {
	if !n.seeksCluster() || n.at.Now < n.seedAt {
		return
	}
	n.seedAt = n.at.Now + seedInterval
	if len(n.state.Nodes()) > 1 {
		for _, peer := range n.options.SeedPeers {
			n.meetSeed(peer)
		}
		for _, peer := range n.peerAddresses() {
			n.meetSeed(peer)
		}
		return
	}
	n.meetSeed(n.options.SeedPeers[n.seed%len(n.options.SeedPeers)])
	n.seed++
}

// meetSeed begins a short meeting with a seed peer, unless there are too many meetings.
func (n *Node) meetSeed(at netip.AddrPort) {
	if len(n.meetings.meetings) < maxMeetings {
		m := n.beginMeeting(at)
		m.end, m.seeded = n.at.Now+seedInterval, true
	}
}

// seeksCluster reports whether the node should keep meeting its seed peers.
func (n *Node) seeksCluster() bool {
	return (len(n.options.SeedPeers) > 0 || len(n.state.Nodes()) > 1) && n.attempt == nil && !n.inEstablishedCluster()
}

// SetSeeds records the addresses that the seed peers' names resolve to now, and tries them.
func (n *Node) SetSeeds(at []netip.AddrPort) {
	n.seeds = slices.Clone(at)
	if n.needsDiscovery() {
		n.discoverAt = n.at.Now
	}
	n.trySeeds(at)
}

// trySeeds meets the nodes at these addresses if this node is looking for a cluster with slots.
// Otherwise it sends them discovery requests if a member has failed.
func (n *Node) trySeeds(at []netip.AddrPort) {
	if n.attempt != nil {
		return
	}
	meets, discovers := !n.inEstablishedCluster(), n.hasFailedMember()
	for _, peer := range at {
		if meets {
			n.meetSeed(peer)
		} else if discovers {
			n.sendDiscoveryRequest(peer)
		}
	}
}

// advanceMeetings sends the hellos and replies that are due, and ends the meetings that time out.
func (n *Node) advanceMeetings() {
	n.meetSeeds()
	for i := 0; i < len(n.meetings.meetings); {
		m := n.meetings.meetings[i]
		if n.at.Now >= m.replyAt {
			m.reply(m.timeoutError())
		}
		if n.at.Now >= m.end {
			n.endMeeting(m, m.timeoutError())
			continue
		}
		if n.at.Now >= m.helloAt {
			m.helloAt = n.at.Now + helloInterval
			n.sendMeet(m.to, &meetMessage{kind: meetHello, number: m.number, party: n.party()})
		}
		i++
	}
}

// timeoutError returns the result of a meeting that has timed out: nil if the peer has answered.
func (m *meeting) timeoutError() error {
	if m.peer.IsZero() {
		return errMeetUnanswered
	}
	return nil
}

// reply answers the client, at most once.
func (m *meeting) reply(err error) {
	if m.answer != nil {
		m.answer(err)
		m.answer, m.replyAt = nil, step.Never
	}
}

func (n *Node) endMeeting(m *meeting, err error) {
	m.reply(err)
	if err != nil && (!m.seeded || !slices.Contains(n.failedSeeds, m.at)) {
		if m.seeded && len(n.failedSeeds) < maxMeetings {
			n.failedSeeds = append(n.failedSeeds, m.at)
		}
		n.at.Log(step.LogEvent{Event: step.MeetFailed, Details: []step.LogField{{Name: "address", Value: m.at.String()}, {Name: "reason", Value: strings.TrimPrefix(err.Error(), "ERR ")}}})
	}
	for i, other := range n.meetings.meetings {
		if other == m {
			n.meetings.meetings = append(n.meetings.meetings[:i], n.meetings.meetings[i+1:]...)
			return
		}
	}
}

// endMeetingsWith ends all meetings with a node. err is nil if they have succeeded.
func (n *Node) endMeetingsWith(node wire.NodeID, err error) {
	for i := 0; i < len(n.meetings.meetings); {
		if m := n.meetings.meetings[i]; m.peer == node {
			n.endMeeting(m, err)
		} else {
			i++
		}
	}
}

// party returns this node's description for meet messages.
func (n *Node) party() party {
	p := party{Party: topology.PartyOf(n.state, n.self)}
	if n.attempt != nil {
		p.Joining, p.Host, p.hostAt = true, n.attempt.host, n.attempt.at
	}
	return p
}

// advanceMeeting takes a meeting's next step after its target has answered.
func (n *Node) advanceMeeting(m *meeting, target party, answer *wire.Envelope, from netip.AddrPort) {
	m.peer = target.Node
	switch meeting := topology.Meet(n.party().Party, target.Party); meeting {
	case topology.Together:
		if m.seeded && target.Node == n.self && len(n.state.Nodes()) == 1 && len(n.options.SeedPeers) > 0 && n.seed%len(n.options.SeedPeers) != 0 {
			n.seedAt = n.at.Now // this node is on its own seed list: try the next one now
		}
		// Keep waiting if the target's new address is not committed yet, or if this node may have
		// been forgotten without knowing it.
		if member, _ := n.state.Node(target.Node); member.Boot >= answer.Boot && !answer.Stamp.Newer(n.stamp) {
			n.endMeeting(m, nil)
		}
	case topology.Refused:
		n.endMeeting(m, errTwoClusters)
	case topology.ReceiverJoins:
		n.beginAttempt(&target, from)
	case topology.TargetJoins:
		n.sendOthers(from, &target)
		n.sendMeet(from, &meetMessage{kind: meetInvite, party: n.party()})
	case topology.TargetRedirects:
		if m.redirects++; m.redirects <= maxRedirects {
			n.options.Marks.Hit(marks.MeetingRedirected)
			m.to, m.helloAt = target.hostAt, n.at.Now
		}
	case topology.ReceiverWaits: // until this node's own attempt has ended
	}
}

func (n *Node) meetingDeadline() time.Duration {
	deadline := step.Never
	for _, m := range n.meetings.meetings {
		deadline = min(deadline, m.helloAt, m.replyAt, m.end)
	}
	if n.seeksCluster() {
		deadline = min(deadline, n.seedAt)
	}
	return deadline
}
