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

// meetings are what came of CLUSTER MEET and has not ended. A node goes into another cluster if it is one of its own, or if its own has no
// slots (dissolve.go): topology.Meet says which of two nodes that is.
//
//	receiver of CLUSTER MEET            target
//	   ├─── hello: who I am ────────────►│
//	   ◄─── party: who I am, whom I join ┤
//	   │ receiver joins: attempt         │
//	   │ target joins: ── invite ───────►│ attempt
//	   │ target redirects: hello to whom the target joins
//	   │ together: the end
//
// A meeting goes on until the two are together, or for meetingTime. Its client is answered then, with the reason if the meeting cannot
// succeed, and after answerTime at the latest. Members of one cluster may meet too: one that has moved is found so, and it is together
// with the other one when the configuration has its new address.
type meetings struct {
	meetings []*meeting
	// seedAt is when the node tries its next seed peer, seed which one that is.
	seedAt time.Duration
	seed   int
	// missed are the seed peers of which was told that meeting them came to nothing.
	missed []netip.AddrPort
}

// meeting is one wish to be of one cluster with another node.
type meeting struct {
	// number is told with each hello and comes back with its answer.
	number uint64
	// at is whom the node was told to meet, to whom it speaks now; redirects counts how that came to be another.
	at, to    netip.AddrPort
	redirects int
	// peer is who has answered.
	peer wire.NodeID
	// helloAt is when the next hello is due, answerAt when the client is answered whatever has come of it, end when the node gives up.
	helloAt, answerAt, end time.Duration
	// answer tells the client, nil if nobody waits.
	answer func(err error)
	// seeded says that it is with a seed peer, of whose failure is told once.
	seeded bool
}

const (
	maxMeetings    = 64
	maxRedirects   = 16
	helloInterval  = 500 * time.Millisecond
	answerTime     = 5 * time.Second
	meetingTime    = 15 * time.Second
	seedInterval   = 3 * helloInterval
	errTooManyMeet = command.Error("ERR Too many meetings are under way")
	errNobodyMet   = command.Error("ERR No node has answered in time at that address and port for other nodes. One still may: the outcome is unknown")
	errTwoClusters = command.Error("ERR The node is in another cluster of several nodes, and so is this one: they cannot be made one")
)

// MayMeet returns why no other meeting can begin, if that is so.
func (n *Node) MayMeet() error {
	if len(n.meetings.meetings) >= maxMeetings {
		return errTooManyMeet
	}
	return nil
}

// Meet has the node become one cluster with whoever listens at an address. Whoever waits for that is answered once all members have the outcome in
// force, or in vain; nil if nobody does.
func (n *Node) Meet(at netip.AddrPort, answer func(error)) {
	m := n.beginMeeting(at)
	if answer != nil {
		m.answer = func(err error) { n.OnceSpread(func() { answer(err) }) }
	}
}

// beginMeeting begins a meeting.
func (n *Node) beginMeeting(at netip.AddrPort) *meeting {
	m := &meeting{
		number: n.options.Random.Uint64(), at: at, to: at,
		helloAt: n.at.Now, answerAt: n.at.Now + answerTime, end: n.at.Now + meetingTime,
	}
	n.meetings.meetings = append(n.meetings.meetings, m)
	return m
}

// meetSeeds begins to meet one of the seed peers as long as the node is alone: the first of them, and the others if that is in vain, so that
// nodes which start together find the same one. One that waits with others for somebody who has slots meets all, and its companions too.
func (n *Node) meetSeeds() {
	if !n.seeksCompany() || n.at.Now < n.seedAt {
		return
	}
	n.seedAt = n.at.Now + seedInterval
	if len(n.state.Nodes()) > 1 {
		for _, peer := range n.options.SeedPeers {
			n.meetSeed(peer)
		}
		for _, peer := range n.companions() {
			n.meetSeed(peer)
		}
		return
	}
	n.meetSeed(n.options.SeedPeers[n.seed%len(n.options.SeedPeers)])
	n.seed++
}

// meetSeed begins to meet a node that may know others.
func (n *Node) meetSeed(at netip.AddrPort) {
	if len(n.meetings.meetings) < maxMeetings {
		m := n.beginMeeting(at)
		m.end, m.seeded = n.at.Now+seedInterval, true
	}
}

// seeksCompany reports whether the node has to meet its seed peers.
func (n *Node) seeksCompany() bool {
	return (len(n.options.SeedPeers) > 0 || len(n.state.Nodes()) > 1) && n.attempt == nil && !n.settledIn()
}

// TakeSeeds notes where members of the cluster, or nodes to begin one with, may be found now.
func (n *Node) TakeSeeds(at []netip.AddrPort) {
	n.seeds = slices.Clone(at)
	if n.astray() {
		n.greetAt = n.at.Now
	}
	n.trySeeds(at)
}

// trySeeds meets whoever is at these addresses if the node looks for a cluster with slots, or greets them if its own lacks somebody.
func (n *Node) trySeeds(at []netip.AddrPort) {
	if n.attempt != nil {
		return
	}
	meets, greets := !n.settledIn(), n.missesMember()
	for _, peer := range at {
		if meets {
			n.meetSeed(peer)
		} else if greets {
			n.greet(peer)
		}
	}
}

// advanceMeetings does what is due in the meetings.
func (n *Node) advanceMeetings() {
	n.meetSeeds()
	for i := 0; i < len(n.meetings.meetings); {
		m := n.meetings.meetings[i]
		if n.at.Now >= m.answerAt {
			m.tell(m.outcome())
		}
		if n.at.Now >= m.end {
			n.endMeeting(m, m.outcome())
			continue
		}
		if n.at.Now >= m.helloAt {
			m.helloAt = n.at.Now + helloInterval
			n.sendMeet(m.to, &meetMessage{kind: meetHello, number: m.number, party: n.party()})
		}
		i++
	}
}

// outcome is what the client is told of a meeting that has not come to its end in time.
func (m *meeting) outcome() error {
	if m.peer.IsZero() {
		return errNobodyMet
	}
	return nil
}

// tell answers the client, once.
func (m *meeting) tell(err error) {
	if m.answer != nil {
		m.answer(err)
		m.answer, m.answerAt = nil, step.Never
	}
}

func (n *Node) endMeeting(m *meeting, err error) {
	m.tell(err)
	if err != nil && (!m.seeded || !slices.Contains(n.missed, m.at)) {
		if m.seeded && len(n.missed) < maxMeetings {
			n.missed = append(n.missed, m.at)
		}
		n.at.Tell(step.News{Event: step.MeetFailed, Details: []step.NewsDetail{{Name: "address", Value: m.at.String()}, {Name: "reason", Value: strings.TrimPrefix(err.Error(), "ERR ")}}})
	}
	for i, other := range n.meetings.meetings {
		if other == m {
			n.meetings.meetings = append(n.meetings.meetings[:i], n.meetings.meetings[i+1:]...)
			return
		}
	}
}

// endMeetingsWith ends the meetings with a node that have led to nothing, or to what was wanted.
func (n *Node) endMeetingsWith(node wire.NodeID, err error) {
	for i := 0; i < len(n.meetings.meetings); {
		if m := n.meetings.meetings[i]; m.peer == node {
			n.endMeeting(m, err)
		} else {
			i++
		}
	}
}

// party is what this node tells of itself.
func (n *Node) party() party {
	p := party{Party: topology.PartyOf(n.state, n.self)}
	if n.attempt != nil {
		p.Joining, p.Host, p.hostAt = true, n.attempt.host, n.attempt.at
	}
	return p
}

// met goes on with a meeting whose target has answered.
func (n *Node) met(m *meeting, target party, answer *wire.Envelope, from netip.AddrPort) {
	m.peer = target.Node
	switch meeting := topology.Meet(n.party().Party, target.Party); meeting {
	case topology.Together:
		if m.seeded && target.Node == n.self && len(n.state.Nodes()) == 1 && len(n.options.SeedPeers) > 0 && n.seed%len(n.options.SeedPeers) != 0 {
			n.seedAt = n.at.Now // it is on the list itself: on to the next
		}
		// Else the target's address is not decided yet, or this node may have been forgotten without knowing it.
		if member, _ := n.state.Node(target.Node); member.Boot >= answer.Boot && !answer.Stamp.Newer(n.stamp) {
			n.endMeeting(m, nil)
		}
	case topology.Refused:
		n.endMeeting(m, errTwoClusters)
	case topology.ReceiverJoins:
		n.beginAttempt(&target, from)
	case topology.TargetJoins:
		n.tellOthers(from, &target)
		n.sendMeet(from, &meetMessage{kind: meetInvite, party: n.party()})
	case topology.TargetRedirects:
		if m.redirects++; m.redirects <= maxRedirects {
			n.options.Marks.Hit(marks.MeetingRedirected)
			m.to, m.helloAt = target.hostAt, n.at.Now
		}
	case topology.ReceiverWaits: // until its attempt is decided
	}
}

func (n *Node) meetingDeadline() time.Duration {
	deadline := step.Never
	for _, m := range n.meetings.meetings {
		deadline = min(deadline, m.helloAt, m.answerAt, m.end)
	}
	if n.seeksCompany() {
		deadline = min(deadline, n.seedAt)
	}
	return deadline
}
