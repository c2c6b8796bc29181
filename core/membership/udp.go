package membership

import (
	"github.com/ember-cluster/ember/core/step"
)

// A firewall that was set up for Redis opens the bus port only for TCP. New nodes then cannot meet,
// and members find each other alive only by the pings that they repeat over a stream.

// udpWatch collects the signs that datagrams are blocked.
type udpWatch struct {
	// streamPongs counts the pongs that have come over a stream since one last came as a datagram.
	streamPongs int
	// meetUnanswered is set once a meeting has had no answer.
	meetUnanswered bool
}

// blockedPongs is the value of streamPongs that random loss does not explain, because each stands for
// a ping and all its indirect pings.
const blockedPongs = 5

// usesUDP reports whether the node's datagrams travel over UDP, and not through tunnels.
func usesUDP(s *Settings) bool {
	sendsTLS := s.UsesTLS() && s.BusTLSMode != "accept"
	return s.BusUDP && !sendsTLS
}

// onPong records how the answer to a ping has arrived.
func (w *udpWatch) onPong(at *step.Current, s *Settings, reliable bool) {
	if !reliable || !usesUDP(s) {
		w.streamPongs = 0
		return
	}
	w.streamPongs++
	if w.streamPongs == blockedPongs {
		at.Log(step.LogEvent{Event: step.DatagramsBlocked})
	}
}

// UDPProblem returns "blocked" if the members answer only over streams, and "unanswered" if this node
// has tried to meet another and has never received a datagram. Otherwise it returns "".
func (n *Node) UDPProblem() string {
	switch alone := len(n.state.Nodes()) == 1; {
	case !alone && n.udp.streamPongs >= blockedPongs:
		return "blocked"
	case alone && n.udp.meetUnanswered && n.counters.DatagramsReceived == 0:
		return "unanswered"
	}
	return ""
}
