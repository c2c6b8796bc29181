package membership

import (
	"fmt"
	"net/netip"
	"time"

	"github.com/ember-cluster/ember/core/internal/errorreply"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// joining is the state of a single node's move into another cluster. The node keeps its slots and
// keys. The member that it talks to is called the host.
//
//	alone ──► fenced, attempt on disk ── join ──► host: commits or refuses
//	  ▲            │        ▲  └──────── every joinInterval, until an outcome is committed
//	  │            │ joined └─ refused, or a cycle of attempts: request the abort instead
//	  │ aborted    ▼
//	  └──────── configuration of the host's cluster on disk ──► applied: a member
//
// After its first request the node never gives up on its own, because the other cluster may already
// have granted it the slots that it claims. It repeats the request until that cluster has committed
// either the join or its abort. The first of the two is final.
type joining struct {
	// attempt is the join in progress, or nil. While there is one, the node serves no keys and
	// changes no configuration.
	attempt *attempt
	// abortPosition is the position of the record that ends an aborted attempt, or 0.
	abortPosition uint64
	// hintsFrom is the node that most recently sent addresses of its cluster's members.
	hintsFrom wire.NodeID
	// hints are those addresses.
	hints []netip.AddrPort
	// hosting lists other nodes' attempts for which this node has a pending proposal.
	hosting []topology.JoinToken
}

// attempt is a join in progress.
type attempt struct {
	token topology.JoinToken
	// host is the member that receives the requests.
	host wire.NodeID
	// at is the host's bus address.
	at     netip.AddrPort
	search hostSearch

	// The remaining fields are not stored in the log.

	// recordAt is the position of the attempt's record. No request is sent before it is durable.
	recordAt uint64
	// requestAt is when the next request is due.
	requestAt time.Duration
	// joinRequests counts the join requests sent.
	joinRequests int
	// aborting is set once the node requests the abort instead of the join.
	aborting bool
	// refusal is the host's reason for refusing the join. It is nil if the abort breaks a cycle.
	refusal error
	// joined is set once the join is committed, while the node still lacks the new configuration.
	joined bool
	// cluster is the cluster that the node has joined.
	cluster wire.ClusterID
	// pulls counts the attempts to pull that cluster's configuration.
	pulls int
	// ended is set once the outcome is final and a record without the attempt is being written.
	ended bool
	cycle cycleCheck
}

const (
	joinInterval                  = time.Second
	maxPulls                      = 3
	errJoining   errorreply.Error = "ERR This node is about to join another cluster"
)

// append appends the binary form: token (16), host (20), the host's address, its cluster (16), and
// the count and addresses of other members.
func (a *attempt) append(dst []byte) []byte {
	dst = append(dst, a.token[:]...)
	dst = append(dst, a.host[:]...)
	dst = appendAddress(dst, a.at)
	dst = append(dst, a.search.cluster[:]...)
	return appendAddresses(dst, a.search.others)
}

// readAttempt is the inverse of append. The short form, which earlier versions wrote, has only the
// first three fields.
func readAttempt(r *wire.Reader, short bool) *attempt {
	a := &attempt{}
	copy(a.token[:], r.Bytes(len(a.token)))
	a.host = r.NodeID()
	a.at = readAddress(r)
	if !short {
		a.search.cluster = r.ClusterID()
		a.search.others = readAddresses(r)
	}
	return a
}

// appendAddress appends the length of the IP address, its bytes and the port (2).
func appendAddress(dst []byte, address netip.AddrPort) []byte {
	dst = wire.AppendPrefixed(dst, address.Addr().AsSlice())
	return wire.AppendUint16(dst, address.Port())
}

// readAddress is the inverse of appendAddress. It rejects port 0.
func readAddress(r *wire.Reader) netip.AddrPort {
	address, ok := netip.AddrFromSlice(r.Prefixed(16))
	port := r.Uint16()
	if !ok || port == 0 {
		r.Fail(wire.Malformed)
	}
	return netip.AddrPortFrom(address, port)
}

func appendAddresses(dst []byte, all []netip.AddrPort) []byte {
	dst = wire.AppendUvarint(dst, uint64(len(all)))
	for _, at := range all {
		dst = appendAddress(dst, at)
	}
	return dst
}

func readAddresses(r *wire.Reader) []netip.AddrPort {
	all := make([]netip.AddrPort, r.Count(maxOthers, 1+4+2))
	for i := range all {
		all[i] = readAddress(r)
	}
	return all
}

// Fenced returns the reason why the node serves no keys and changes no configuration, or nil.
func (n *Node) Fenced() error {
	if n.join.attempt != nil {
		return errJoining
	}
	return n.Conflict()
}

// Joining reports whether the node is joining another cluster. It serves no keys meanwhile.
func (n *Node) Joining() bool { return n.join.attempt != nil }

// joinObstacle returns what keeps the node from joining a cluster, if an operator may have to act.
// Otherwise it returns "".
func (n *Node) joinObstacle() string {
	switch a := n.join.attempt; {
	case a != nil && a.joinRequests > requestsBeforeSeeds && !a.joined && !a.aborting:
		return fmt.Sprintf("this node waits for cluster %v, at %v, to admit it, which needs a majority of that cluster's voters: "+
			"start them, or run embernode recover if they are lost", a.search.cluster.Public(), a.at)
	case a != nil || n.state.AssignedSlots() > 0:
	case n.seedCheck.disagreement != "":
		return n.seedCheck.disagreement
	case n.meetings.refusal != nil:
		return fmt.Sprintf("this node and the seed peer at %v do not admit each other: "+
			"give all nodes the same password or cluster secret. Their logs say more", n.meetings.refusal.at)
	}
	return ""
}

func (n *Node) logJoinObstacle() {
	if obstacle := n.joinObstacle(); obstacle != "" {
		n.at.Log(step.LogEvent{Event: step.JoinWaits, Details: []step.LogField{{Name: "reason", Value: obstacle}}})
	}
}

// beginAttempt starts to join the host's cluster. It does nothing if other work must finish first,
// which is safe because the meeting retries.
func (n *Node) beginAttempt(host *party, at netip.AddrPort) {
	alone := len(n.state.Nodes()) == 1
	if n.join.attempt != nil || n.adoption.state != nil || n.log.err != nil || host.Node == n.self {
		return
	}
	if (alone && len(n.proposals.pending) > 0) || (!alone && !n.mayLeave()) {
		return
	}
	n.options.Marks.Hit(marks.JoinBegun)
	n.seedCheck = seedCheck{}
	n.meetings.refusal = nil
	n.join.attempt = &attempt{host: host.Node, at: at, search: hostSearch{cluster: host.Cluster, heardAt: n.at.Now}}
	n.join.adoptHints()
	n.options.Random.Fill(n.join.attempt.token[:])
	n.join.attempt.token = n.join.attempt.token.WithNewestFormat().WithDatabases(n.options.Databases)
	if alone {
		n.join.attempt.recordAt = n.WriteRecord()
	} else {
		n.leaveToJoin()
	}
	n.host.ServingChanged()
}

// advanceJoin advances the meetings and repeats the attempt's current request when it is due.
func (n *Node) advanceJoin() {
	n.advanceMeetings()
	a := n.join.attempt
	if a == nil || n.at.Now < a.requestAt || !n.maySendRequest(a) {
		return
	}
	a.requestAt = n.at.Now + joinInterval
	n.searchHost()
	switch {
	case a.joined && a.pulls == maxPulls && n.state.AssignedSlots() == 0:
		// The host may have moved on to another cluster, which must admit this node too.
		a.joined = false
		a.requestAt = n.at.Now
	case a.joined:
		a.pulls++
		n.pullFromHost()
	case a.aborting:
		n.sendMeet(a.at, &meetMessage{kind: meetAbort, token: a.token})
	default:
		n.requestJoin(a.at)
		a.joinRequests++
		if a.joinRequests > requestsBeforeSeeds {
			n.sendSeedsToHost()
		}
		if a.joinRequests == requestsBeforeSeeds+1 {
			n.logJoinObstacle()
		}
	}
}

// requestJoin asks the host to admit this node. A restart may have made the node forget its own
// address, without which the host would refuse it. The answer to a hello then tells it again.
func (n *Node) requestJoin(host netip.AddrPort) {
	join := n.joinCommand()
	if join.Node.Host == "" {
		n.sendSearchHello(host)
		return
	}
	n.sendMeet(host, &meetMessage{kind: meetJoin, join: topology.AppendCommand(nil, join)})
}

// maySendRequest reports whether an attempt waits for nothing but the time of its next request.
func (n *Node) maySendRequest(a *attempt) bool {
	awaitsDisk := a.recordAt > n.log.persisted || n.join.abortPosition > 0 || n.adoption.state != nil
	// A node whose log has failed can promise nothing, but can still pull the configuration after a
	// committed join. A request must also wait until the node knows which keys it has.
	cannotPromise := n.log.err != nil && !a.joined
	return !awaitsDisk && !cannotPromise && n.hasLoaded()
}

// joinCommand returns the command for the host to propose. The claimed slots do not change between
// requests, because the node is fenced.
func (n *Node) joinCommand() topology.Join {
	known, _ := n.state.Node(n.self)
	shard, _ := n.state.Shard(known.Shard)
	join := topology.Join{
		Token: n.join.attempt.token, Node: n.address(known.Host).Describe(known), Shard: shard.ID, Epoch: shard.Epoch,
		Claims: n.state.SlotsOf(shard.ID),
	}
	join.Node.Boot = n.boot
	held, _ := n.host.Held()
	join.WithKeys = held.Intersect(join.Claims)
	// In standalone mode the node would lose its keys as a replica, so it names them even if it has
	// no slots, and a cluster with slots refuses it. It claims nothing for them, because a host
	// without slots does not prove that the seed peers have no cluster. If they have none,
	// ClusterInit gives the slots to the node that holds keys.
	if n.options.Databases > 0 && !n.holdsOnlyDump() {
		join.WithKeys = held
	}
	return join
}

// handleJoinOutcome handles the host's reply to a join or abort request.
func (n *Node) handleJoinOutcome(envelope *wire.Envelope, m *meetMessage) {
	a := n.join.attempt
	if a == nil || m.token != a.token || envelope.Sender != a.host {
		return // a reply to an earlier attempt, or from an earlier host
	}
	if a.joined || n.join.abortPosition > 0 {
		return // the outcome is known already
	}
	switch m.outcome {
	case outcomeJoined:
		n.options.Marks.Hit(marks.Joined)
		a.joined = true
		a.cluster = envelope.Cluster
		a.pulls = 0
		a.requestAt = n.at.Now
	case outcomeAborted:
		n.options.Marks.Hit(marks.JoinAborted)
		n.endAttempt()
	case outcomeRefused:
		a.refusal = errorreply.Error(m.text)
		a.aborting = true
		a.requestAt = n.at.Now
	case outcomeBusy:
		n.beginCycleCheck(m.party.Host, m.party.hostAt)
	case outcomeRedirect: // any member of the cluster can be the host
		n.options.Marks.Hit(marks.HostReplaced)
		a.host = m.party.Host
		a.requestAt = n.at.Now + joinInterval
		a.at = m.party.hostAt
	}
}

// endAttempt records the abort. Once that is durable, the node is a single-node cluster again.
func (n *Node) endAttempt() {
	n.join.attempt.ended = true
	n.join.abortPosition = n.WriteRecord()
}

// finishAbortIfDurable lifts the fence once the record of the abort is durable.
func (n *Node) finishAbortIfDurable() {
	if n.join.abortPosition == 0 || n.join.abortPosition > n.log.persisted {
		return
	}
	a := n.join.attempt
	n.join.attempt = nil
	n.join.abortPosition = 0
	n.host.ServingChanged()
	if a.refusal != nil {
		n.meetings.endWith(a.host, a.refusal)
		n.host.JoinRefused(a.refusal)
	}
}

// joinedCluster ends an attempt that has succeeded.
func (n *Node) joinedCluster() {
	host := n.join.attempt.host
	n.join.attempt = nil
	n.meetings.endWith(host, nil)
}

func (n *Node) joinDeadline() time.Duration {
	deadline := n.meetingDeadline()
	if a := n.join.attempt; a != nil && n.maySendRequest(a) {
		deadline = min(deadline, a.requestAt)
	}
	return deadline
}

func (j *joining) check(state *topology.State, founding bool) error {
	switch {
	case j.attempt != nil && len(state.Nodes()) > 1 && !founding:
		return fmt.Errorf("membership: a member of a cluster of %d nodes is joining another cluster",
			len(state.Nodes()))
	case j.attempt == nil && j.abortPosition > 0:
		return fmt.Errorf("membership: record %d aborts a join, but there is no attempt", j.abortPosition)
	}
	return nil
}

// hasLoaded reports whether the node has loaded its keys, and so knows which it would bring along.
func (n *Node) hasLoaded() bool {
	_, loaded := n.host.Held()
	return loaded
}
