package topology

import "bytes"

// Party is what one side of a CLUSTER MEET reports about itself.
type Party struct {
	Node    NodeID
	Cluster ClusterID
	// Nodes is the number of nodes in its cluster.
	Nodes int
	// Slots is set if that cluster has assigned slots.
	Slots bool
	// Joining is set while the node is trying to join another cluster.
	Joining bool
	// Host is the node through which it is joining.
	Host NodeID
}

// Solo reports whether the node is a single-node cluster.
func (p Party) Solo() bool { return p.Nodes == 1 }

// PartyOf returns the Party of a node that is not joining another cluster.
func PartyOf(s *State, self NodeID) Party {
	return Party{Node: self, Cluster: s.Cluster, Nodes: len(s.nodes), Slots: s.AssignedSlots() > 0}
}

// Meeting is the outcome of a CLUSTER MEET. The receiver is the node that got the command, and the
// target is the node that the command names.
type Meeting uint8

const (
	// Together: both are already in the same cluster.
	Together Meeting = iota + 1
	// ReceiverJoins: the receiver joins the target's cluster.
	ReceiverJoins
	// TargetJoins: the target joins the receiver's cluster.
	TargetJoins
	// ReceiverWaits: the receiver is already joining another node and must finish that first.
	ReceiverWaits
	// TargetRedirects: the target is joining another node, which the receiver should meet instead.
	TargetRedirects
	// Refused: two clusters that both have several nodes and slots cannot merge.
	Refused
)

var meetingNames = [...]string{"", "together", "receiver joins", "target joins", "receiver waits", "target redirects", "refused"}

func (m Meeting) String() string {
	if int(m) < len(meetingNames) {
		return meetingNames[m]
	}
	return "unknown meeting"
}

// Meet decides which side joins the other. If both are single nodes, the receiver joins the target.
// If the target is already joining the receiver, as when both are sent CLUSTER MEET at once, the
// node with the lower ID stays.
//
// Otherwise a cluster without slots joins one with slots. If that does not decide it, a single node
// joins the larger cluster. Of two multi-node clusters without slots, the one with the lower ID
// stays, so that many such clusters merge into one whatever the order of the meetings.
func Meet(receiver, target Party) Meeting {
	if receiver.Cluster == target.Cluster {
		return Together
	}
	if receiver.Joining && receiver.Host != target.Node {
		return ReceiverWaits
	}
	if target.Joining {
		if target.Host != receiver.Node {
			return TargetRedirects
		}
		if receiver.Node.Compare(target.Node) < 0 || !receiver.Solo() {
			return TargetJoins
		}
		return ReceiverJoins
	}
	switch {
	case receiver.Solo() && target.Solo():
		return ReceiverJoins
	case receiver.Slots && !target.Slots:
		return TargetJoins
	case target.Slots && !receiver.Slots, receiver.Solo():
		return ReceiverJoins
	case target.Solo():
		return TargetJoins
	case receiver.Slots:
		return Refused
	case bytes.Compare(receiver.Cluster[:], target.Cluster[:]) < 0:
		return TargetJoins
	}
	return ReceiverJoins
}

// StaysHost breaks a cycle of join attempts in which each node waits for the next. It returns the
// node with the lowest ID, which abandons its own attempt so that the others can join it in turn.
// ring must list each node once.
func StaysHost(ring []NodeID) NodeID {
	lowest := ring[0]
	for _, id := range ring[1:] {
		if id.Compare(lowest) < 0 {
			lowest = id
		}
	}
	return lowest
}
