package membership

import (
	"fmt"
	"net/netip"
	"strconv"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/consensus"
	"github.com/ember-cluster/ember/core/gossip"
	"github.com/ember-cluster/ember/core/internal/errorreply"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// monitor logs changes in the cluster for operators. After a step it compares the node's state with
// what it saw last.
type monitor struct {
	at *step.Current

	// state is the configuration at the last call of Watch, or nil before the first.
	state *topology.State
	// unhealthy holds the last logged health of members that are not alive. It is never iterated.
	unhealthy map[wire.NodeID]gossip.Health
	// linkedAt holds when each member last became reachable, in Unix milliseconds. It is never
	// iterated.
	linkedAt map[wire.NodeID]int64
	// served is set while the cluster is up.
	served bool
	// wasUp is set once it has been up.
	wasUp bool
	// downSince is when the cluster last went down. It is valid only if wasUp is set.
	downSince time.Duration
	// leader is the last known raft leader.
	leader wire.NodeID
	// ledAt is the last time at which there was a leader.
	ledAt time.Duration
	// leaderless is set once the lack of a leader has been logged.
	leaderless bool
	disk       diskMonitor
}

// diskMonitor detects a slow or failed node log.
type diskMonitor struct {
	// position is the record being timed, or 0.
	position uint64
	// since is when the timing began.
	since time.Duration
	// slow and failed are set while the last logged event says so.
	slow, failed bool
}

const (
	// slowDisk is how long a record may take to become durable before the disk is logged as slow.
	slowDisk = time.Second
	// leaderlessTime is how long the lack of a leader goes unlogged. An election takes much less.
	leaderlessTime = 10 * time.Second
)

// Watch logs what has changed since the last call. If serving is false, reason can give a cause
// that this package does not know.
func (n *Node) Watch(serving bool, reason string) {
	n.monitor.watchMembers(n.view())
	if !n.options.Logs {
		return
	}
	n.monitor.watchDisk(&n.log)
	n.monitor.watchLeader(n.view(), n.raft.machine)
	if n.join.attempt != nil {
		reason = "this node is joining another cluster"
	} else if n.conflict.fence != nil {
		reason = "another cluster has a member at this node's address"
	}
	n.monitor.watchServing(n.view(), serving, reason)
	n.at.FlushLog()
}

// deadline returns when an event must be logged even if nothing else happens.
func (m *monitor) deadline() time.Duration {
	deadline := m.at.LogDeadline()
	if d := &m.disk; d.position > 0 && !d.slow {
		deadline = min(deadline, d.since+slowDisk)
	}
	return deadline
}

func (m *monitor) watchDisk(log *nodeLog) {
	d := &m.disk
	if failed := log.err != nil; failed != d.failed {
		d.failed = failed
		d.position = 0
		d.slow = false
		if failed {
			m.at.Log(step.LogEvent{
				Event: step.DiskFailed, Details: []step.LogField{
					{Name: "error", Value: strings.TrimPrefix(log.err.Error(), errorreply.LogFailed("").Error())},
				},
			})
		} else {
			m.at.Log(step.LogEvent{Event: step.DiskBack})
		}
	}
	if d.position > 0 && log.persisted >= d.position {
		if d.slow {
			m.at.Log(step.LogEvent{
				Event: step.DiskCaughtUp, Details: []step.LogField{{Name: "took", Value: roughly(m.at.Now - d.since)}},
			})
		}
		d.position = 0
		d.slow = false
	}
	switch {
	case d.failed:
	case d.position == 0 && log.persisted < log.appended:
		d.position = log.appended
		d.since = m.at.Now
	case d.position > 0 && !d.slow && m.at.Now-d.since >= slowDisk:
		d.slow = true
		m.at.Log(step.LogEvent{
			Event: step.DiskSlow, Details: []step.LogField{{Name: "waiting", Value: roughly(m.at.Now - d.since)}},
		})
	}
}

// roughly formats a duration to the nearest 10 ms.
func roughly(d time.Duration) string { return d.Round(10 * time.Millisecond).String() }

// watchMembers logs how the members differ from those of the previous configuration.
func (m *monitor) watchMembers(view clusterView) {
	before := m.state
	if before == view.state {
		return
	}
	m.state = view.state
	if before == nil || before.Cluster != view.state.Cluster {
		m.linkedAt = map[wire.NodeID]int64{}
		m.unhealthy = map[wire.NodeID]gossip.Health{}
	}
	switch {
	case before == nil:
		m.ledAt = m.at.Now // the clock need not have started at 0
	case before.Cluster != view.state.Cluster && len(view.state.Nodes()) > 1:
		m.at.Log(step.LogEvent{Event: step.ClusterJoined, Details: []step.LogField{
			{Name: "cluster", Value: view.state.Cluster.Public().String()},
			{Name: "nodes", Value: strconv.Itoa(len(view.state.Nodes()))},
		}})
	case before.Cluster != view.state.Cluster:
		if len(before.Nodes()) > 1 {
			m.at.Log(step.LogEvent{
				Event: step.ClusterLeft, Details: []step.LogField{{Name: "cluster", Value: before.Cluster.Public().String()}},
			})
		}
	default:
		m.compareMembers(view.self, before.Nodes(), view.state.Nodes())
	}
	m.linkMembers(view)
}

// linkMembers adds the reachable members that linkedAt lacks. Forgotten nodes must have left it.
func (m *monitor) linkMembers(view clusterView) {
	nodes := view.state.Nodes()
	for i := 0; i < len(nodes) && len(m.linkedAt) < len(nodes); i++ {
		if id := nodes[i].ID; m.linkedAt[id] == 0 && view.health(id) != topology.Failed {
			m.linkedAt[id] = m.at.Wall
		}
	}
}

// compareMembers logs the nodes that have joined, left or moved. Both lists are sorted by ID.
func (m *monitor) compareMembers(self wire.NodeID, before, after []topology.Node) {
	for len(before)+len(after) > 0 {
		switch {
		case len(before) > 0 && len(after) > 0 && &before[0] == &after[0]: // the versions share their nodes
			return
		case len(after) == 0 || (len(before) > 0 && before[0].ID.Compare(after[0].ID) < 0):
			delete(m.unhealthy, before[0].ID)
			delete(m.linkedAt, before[0].ID)
			m.at.Log(step.LogEvent{
				Event: step.MemberForgotten, Node: before[0].ID,
				Details: []step.LogField{{Name: "address", Value: addressOf(&before[0])}},
			})
			before = before[1:]
		case len(before) == 0 || before[0].ID.Compare(after[0].ID) > 0:
			m.at.Log(step.LogEvent{
				Event: step.MemberJoined, Node: after[0].ID,
				Details: []step.LogField{{Name: "address", Value: addressOf(&after[0])}},
			})
			after = after[1:]
		default:
			if after[0].ID != self && before[0].Host != topology.UnknownHost && moved(&before[0], &after[0]) {
				m.at.Log(step.LogEvent{Event: step.MemberMoved, Node: after[0].ID, Details: []step.LogField{
					{Name: "from", Value: addressOf(&before[0])}, {Name: "to", Value: addressOf(&after[0])},
				}})
			}
			before = before[1:]
			after = after[1:]
		}
	}
}

// moved reports whether addressOf differs for two entries of a node.
func moved(from, to *topology.Node) bool {
	return from.Host != to.Host || from.Hostname != to.Hostname || from.ClientPort != to.ClientPort ||
		from.BusPort != to.BusPort
}

// addressOf formats a node's address as CLUSTER NODES does: host:port@busport[,hostname].
func addressOf(node *topology.Node) string {
	host := node.Host
	if ip, err := netip.ParseAddr(host); err == nil && ip.Is6() {
		host = "[" + host + "]"
	}
	address := fmt.Sprintf("%s:%d@%d", host, node.ClientPort, node.BusPort)
	if node.Hostname != "" {
		address += "," + node.Hostname
	}
	return address
}

// healthEvents maps a member's new health to its log event.
var healthEvents = map[gossip.Health]step.LogEventKind{
	gossip.Suspect: step.MemberSuspected, gossip.Dead: step.MemberFailed, gossip.Left: step.MemberStopped,
	gossip.Alive: step.MemberBack,
}

// watchHealth logs a change in a member's health.
func (m *monitor) watchHealth(view clusterView, change *gossip.Change) {
	node, member := view.state.Node(change.Node)
	before := m.unhealthy[change.Node]
	if !member || before == change.Health || (before == gossip.Unknown && change.Health == gossip.Alive) {
		return
	}
	event := step.LogEvent{
		Event: healthEvents[change.Health], Node: change.Node,
		Details: []step.LogField{{Name: "address", Value: addressOf(&node)}},
	}
	if change.Health == gossip.Alive {
		if before == gossip.Suspect {
			event.Event = step.MemberAnswers
		}
		delete(m.unhealthy, change.Node)
		if m.linkedAt[change.Node] == 0 {
			m.linkedAt[change.Node] = m.at.Wall
		}
		m.at.Log(event)
		return
	}
	if change.Health > gossip.Suspect {
		delete(m.linkedAt, change.Node)
	}
	m.unhealthy[change.Node] = change.Health
	if shard, _ := view.state.ShardOf(change.Node); shard.Primary == change.Node {
		if owned := view.state.SlotsOf(shard.ID); !owned.Empty() {
			event.Details = append(event.Details, step.LogField{Name: "slots", Value: formatSlots(owned)})
		}
	}
	if change.By != view.self && change.By != change.Node {
		event.Details = append(event.Details, step.LogField{Name: "heard_from", Value: change.By.String()})
	}
	m.at.Log(event)
}

// These bound the slot ranges and the nodes shown in one log line.
const (
	maxShownRanges = 16
	maxShownNodes  = 3
)

// formatSlots formats a set of slots, abbreviated if it has too many ranges.
func formatSlots(set slots.Set) string {
	ranges := set.Ranges()
	if len(ranges) <= maxShownRanges {
		return set.String()
	}
	var shown slots.Set
	for _, r := range ranges[:maxShownRanges] {
		shown.AddRange(r)
	}
	return fmt.Sprintf("%s and %d more slots", shown, set.Len()-shown.Len())
}

// watchLeader logs a new or missing raft leader, unless this node is alone or outside the raft group.
// A removed member hears from no leader, and remains in the role Leaving for as long as a voter is down.
func (m *monitor) watchLeader(view clusterView, machine *consensus.Machine) {
	leader := machine.Leader()
	outside := machine.Role() == consensus.Observer || machine.Role() == consensus.Leaving
	if len(view.state.Nodes()) == 1 || outside {
		m.leader = leader
		m.ledAt = m.at.Now
		m.leaderless = false
		return
	}
	switch {
	case !leader.IsZero():
		if leader != m.leader || m.leaderless {
			m.at.Log(step.LogEvent{
				Event: step.LeaderChanged, Node: leader,
				Details: []step.LogField{{Name: "term", Value: strconv.FormatUint(machine.Status().Term, 10)}},
			})
		}
		m.leader = leader
		m.ledAt = m.at.Now
		m.leaderless = false
	case !m.leaderless && m.at.Now-m.ledAt >= leaderlessTime:
		m.leaderless = true
		m.at.Log(step.LogEvent{
			Event: step.LeaderMissing, Details: []step.LogField{{Name: "voters", Value: view.liveVoters()}},
		})
	}
}

// liveVoters formats how many of the voters have not failed.
func (v clusterView) liveVoters() string {
	alive := 0
	for _, id := range v.state.Voters() {
		if v.health(id) != topology.Failed {
			alive++
		}
	}
	return fmt.Sprintf("%d of %d", alive, len(v.state.Voters()))
}

// watchServing logs when the cluster goes down, with the cause, and when it comes up.
func (m *monitor) watchServing(view clusterView, serving bool, reason string) {
	if serving == m.served {
		return
	}
	m.served = serving
	if !serving {
		m.downSince = m.at.Now
		m.at.Log(step.LogEvent{Event: step.ClusterDown, Details: view.whyDown(reason)})
		return
	}
	event := step.LogEvent{Event: step.ClusterUp}
	if m.wasUp {
		event.Details = []step.LogField{{Name: "after", Value: roughly(m.at.Now - m.downSince)}}
	}
	m.wasUp = true
	m.at.Log(event)
}

// whyDown returns the log fields that explain why the cluster is down: a reason local to this node,
// or the slots that have no owner or a failed one.
func (v clusterView) whyDown(reason string) []step.LogField {
	if reason != "" {
		return []step.LogField{{Name: "reason", Value: reason}}
	}
	var unowned, lost slots.Set
	unowned.AddRange(slots.Range{First: 0, Last: slots.Count - 1})
	var failed []string
	for _, shard := range v.state.Shards() {
		owned := v.state.SlotsOf(shard.ID)
		unowned = unowned.Subtract(owned)
		if !owned.Empty() && v.health(shard.Primary) == topology.Failed {
			lost = lost.Union(owned)
			failed = append(failed, shard.Primary.String())
		}
	}
	var details []step.LogField
	if !unowned.Empty() {
		details = append(details, step.LogField{Name: "slots_without_owner", Value: formatSlots(unowned)})
	}
	if len(failed) > 0 {
		details = append(details, step.LogField{Name: "slots_of_failed_nodes", Value: formatSlots(lost)},
			step.LogField{Name: "failed_nodes", Value: strconv.Itoa(len(failed))}, step.LogField{
				Name: "such_as", Value: strings.Join(failed[:min(len(failed), maxShownNodes)], ","),
			})
	}
	return details
}
