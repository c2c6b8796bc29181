package membership

import (
	"fmt"
	"net/netip"
	"strconv"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/consensus"
	"github.com/ember-cluster/ember/core/gossip"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// watch makes news of what changes about the cluster, by a look at the node behind the events that may have changed something. It
// has what the last look saw.
type watch struct {
	// state is the configuration, nil before the first look.
	state *topology.State
	// doubted are the members that are told not to be well. It is never walked over.
	doubted map[wire.NodeID]gossip.Health
	// linkedAt is when this node has heard of a member first, or again, in Unix milliseconds. It is never walked over.
	linkedAt map[wire.NodeID]int64
	// served says that the cluster was up, downSince when it was told to be down; neither counts before it was up.
	served, wasUp bool
	downSince     time.Duration
	// leader is who was told to lead the decisions on the configuration, ledAt when there was one last. Leaderless says that there being none is told.
	leader     wire.NodeID
	ledAt      time.Duration
	leaderless bool
	disk       diskWatch
}

// diskWatch finds out whether the disk keeps up.
type diskWatch struct {
	// position is the record that is waited for, since some time; 0 if there is none.
	position uint64
	since    time.Duration
	// slow says that the disk is told to be slow, failed that it is told to have failed.
	slow, failed bool
}

const (
	// slowDisk is how long a record may take to become durable.
	slowDisk = time.Second
	// leaderlessTime is how long there may be no leader: an election takes much less.
	leaderlessTime = 10 * time.Second
)

// Watch makes news of what has changed since the last look. A node that does not serve may have a reason of its own for that.
func (n *Node) Watch(serving bool, reason string) {
	n.watchMembers()
	if !n.options.News {
		return
	}
	n.watchDisk()
	n.watchLeader()
	n.watchServing(serving, reason)
	n.at.TellHeld()
}

// newsDeadline returns when there is something to tell though nothing happens.
func (n *Node) newsDeadline() time.Duration {
	deadline := n.at.NewsDeadline()
	if d := &n.watch.disk; d.position > 0 && !d.slow {
		deadline = min(deadline, d.since+slowDisk)
	}
	return deadline
}

func (n *Node) watchDisk() {
	d := &n.watch.disk
	if failed := n.logError != nil; failed != d.failed {
		d.failed, d.position, d.slow = failed, 0, false
		if failed {
			n.at.Tell(step.News{Event: step.DiskFailed, Details: []step.NewsDetail{{Name: "error", Value: strings.TrimPrefix(n.logError.Error(), command.LogFailed("").Error())}}})
		} else {
			n.at.Tell(step.News{Event: step.DiskBack})
		}
	}
	if d.position > 0 && n.persisted >= d.position {
		if d.slow {
			n.at.Tell(step.News{Event: step.DiskCaughtUp, Details: []step.NewsDetail{{Name: "took", Value: roughly(n.at.Now - d.since)}}})
		}
		d.position, d.slow = 0, false
	}
	switch {
	case d.failed:
	case d.position == 0 && n.persisted < n.appended:
		d.position, d.since = n.appended, n.at.Now
	case d.position > 0 && !d.slow && n.at.Now-d.since >= slowDisk:
		d.slow = true
		n.at.Tell(step.News{Event: step.DiskSlow, Details: []step.NewsDetail{{Name: "waiting", Value: roughly(n.at.Now - d.since)}}})
	}
}

// roughly writes a duration for people.
func roughly(d time.Duration) string { return d.Round(10 * time.Millisecond).String() }

// watchMembers compares the members with those of the configuration before.
func (n *Node) watchMembers() {
	before := n.watch.state
	if before == n.state {
		return
	}
	n.watch.state = n.state
	if before == nil || before.Cluster != n.state.Cluster {
		n.watch.linkedAt = map[wire.NodeID]int64{}
		n.watch.doubted = map[wire.NodeID]gossip.Health{}
	}
	for i := range n.state.Nodes() {
		if id := n.state.Nodes()[i].ID; n.watch.linkedAt[id] == 0 && n.Health(id) != topology.Failed {
			n.watch.linkedAt[id] = n.at.Wall
		}
	}
	switch {
	case before == nil:
		n.watch.ledAt = n.at.Now // the clock may have run for long
	case before.Cluster != n.state.Cluster && len(n.state.Nodes()) > 1:
		n.at.Tell(step.News{Event: step.ClusterJoined, Details: []step.NewsDetail{
			{Name: "cluster", Value: n.state.Cluster.String()}, {Name: "nodes", Value: strconv.Itoa(len(n.state.Nodes()))},
		}})
	case before.Cluster != n.state.Cluster:
		if len(before.Nodes()) > 1 {
			n.at.Tell(step.News{Event: step.ClusterLeft, Details: []step.NewsDetail{{Name: "cluster", Value: before.Cluster.String()}}})
		}
	default:
		n.compareMembers(before.Nodes(), n.state.Nodes())
	}
}

// compareMembers tells who has come, gone and moved. Both lists are sorted by id.
func (n *Node) compareMembers(before, after []topology.Node) {
	for len(before)+len(after) > 0 {
		switch {
		case len(after) == 0 || len(before) > 0 && before[0].ID.Compare(after[0].ID) < 0:
			delete(n.watch.doubted, before[0].ID)
			delete(n.watch.linkedAt, before[0].ID)
			n.at.Tell(step.News{Event: step.MemberForgotten, Node: before[0].ID, Details: []step.NewsDetail{{Name: "address", Value: addressOf(&before[0])}}})
			before = before[1:]
		case len(before) == 0 || before[0].ID.Compare(after[0].ID) > 0:
			n.at.Tell(step.News{Event: step.MemberJoined, Node: after[0].ID, Details: []step.NewsDetail{{Name: "address", Value: addressOf(&after[0])}}})
			after = after[1:]
		default:
			if after[0].ID != n.self && moved(&before[0], &after[0]) {
				n.at.Tell(step.News{Event: step.MemberMoved, Node: after[0].ID, Details: []step.NewsDetail{
					{Name: "from", Value: addressOf(&before[0])}, {Name: "to", Value: addressOf(&after[0])},
				}})
			}
			before, after = before[1:], after[1:]
		}
	}
}

// moved reports whether addressOf has something else to say of a node.
func moved(from, to *topology.Node) bool {
	return from.Host != to.Host || from.Hostname != to.Hostname || from.ClientPort != to.ClientPort || from.BusPort != to.BusPort
}

// addressOf writes where a node is as CLUSTER NODES does: host, port for clients and port for nodes, and the hostname if there is one.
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

// healthEvents are the news by what a member is believed to be.
var healthEvents = map[gossip.Health]step.NewsEvent{
	gossip.Suspect: step.MemberSuspected, gossip.Dead: step.MemberFailed, gossip.Left: step.MemberStopped, gossip.Alive: step.MemberBack,
}

// watchHealth makes news of what failure detection has found out about a member.
func (n *Node) watchHealth(change *gossip.Change) {
	node, member := n.state.Node(change.Node)
	before := n.watch.doubted[change.Node]
	if !member || before == change.Health || before == gossip.Unknown && change.Health == gossip.Alive {
		return
	}
	news := step.News{Event: healthEvents[change.Health], Node: change.Node, Details: []step.NewsDetail{{Name: "address", Value: addressOf(&node)}}}
	if change.Health == gossip.Alive {
		if before == gossip.Suspect {
			news.Event = step.MemberAnswers
		}
		delete(n.watch.doubted, change.Node)
		if n.watch.linkedAt[change.Node] == 0 {
			n.watch.linkedAt[change.Node] = n.at.Wall
		}
		n.at.Tell(news)
		return
	}
	if change.Health > gossip.Suspect {
		delete(n.watch.linkedAt, change.Node)
	}
	n.watch.doubted[change.Node] = change.Health
	if shard, _ := n.state.ShardOf(change.Node); shard.Primary == change.Node {
		if owned := n.state.SlotsOf(shard.ID); !owned.Empty() {
			news.Details = append(news.Details, step.NewsDetail{Name: "slots", Value: shortened(owned)})
		}
	}
	if change.By != n.self && change.By != change.Node {
		news.Details = append(news.Details, step.NewsDetail{Name: "heard_from", Value: change.By.String()})
	}
	n.at.Tell(news)
}

// These bound the ranges of slots, and the nodes, in a line.
const (
	maxShownRanges = 16
	maxShownNodes  = 3
)

// shortened writes a set of slots, and how much of it there is no room for.
func shortened(set slots.Set) string {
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

// watchLeader tells who decides on the configuration, if this node has a voice in that and is not alone.
func (n *Node) watchLeader() {
	w := &n.watch
	leader := n.machine.Leader()
	if len(n.state.Nodes()) == 1 || n.machine.Role() == consensus.Observer {
		w.leader, w.ledAt, w.leaderless = leader, n.at.Now, false
		return
	}
	switch {
	case !leader.IsZero():
		if leader != w.leader || w.leaderless {
			n.at.Tell(step.News{Event: step.LeaderChanged, Node: leader, Details: []step.NewsDetail{{Name: "term", Value: strconv.FormatUint(n.machine.Status().Term, 10)}}})
		}
		w.leader, w.ledAt, w.leaderless = leader, n.at.Now, false
	case !w.leaderless && n.at.Now-w.ledAt >= leaderlessTime:
		w.leaderless = true
		n.at.Tell(step.News{Event: step.LeaderMissing, Details: []step.NewsDetail{{Name: "voters", Value: n.votersHeard()}}})
	}
}

// votersHeard writes how many of the voters are not known to have failed.
func (n *Node) votersHeard() string {
	alive := 0
	for _, id := range n.state.Voters() {
		if n.Health(id) != topology.Failed {
			alive++
		}
	}
	return fmt.Sprintf("%d of %d", alive, len(n.state.Voters()))
}

// watchServing tells that the cluster is down, and why, and that it is up.
func (n *Node) watchServing(serving bool, reason string) {
	w := &n.watch
	if serving == w.served {
		return
	}
	w.served = serving
	if !serving {
		w.downSince = n.at.Now
		n.at.Tell(step.News{Event: step.ClusterDown, Details: n.whyDown(reason)})
		return
	}
	news := step.News{Event: step.ClusterUp}
	if w.wasUp {
		news.Details = []step.NewsDetail{{Name: "after", Value: roughly(n.at.Now - w.downSince)}}
	}
	w.wasUp = true
	n.at.Tell(news)
}

// whyDown names what keeps the cluster from being up: slots that nobody owns, and those of members that have failed.
func (n *Node) whyDown(reason string) []step.NewsDetail {
	if n.attempt != nil {
		reason = "this node is joining another cluster"
	} else if n.conflict.fence != nil {
		reason = "another cluster has a member at this node's address"
	}
	if reason != "" {
		return []step.NewsDetail{{Name: "reason", Value: reason}}
	}
	var unowned, lost slots.Set
	unowned.AddRange(slots.Range{First: 0, Last: slots.Count - 1})
	var failed []string
	for _, shard := range n.state.Shards() {
		owned := n.state.SlotsOf(shard.ID)
		unowned = unowned.Subtract(owned)
		if !owned.Empty() && n.Health(shard.Primary) == topology.Failed {
			lost = lost.Union(owned)
			failed = append(failed, shard.Primary.String())
		}
	}
	var details []step.NewsDetail
	if !unowned.Empty() {
		details = append(details, step.NewsDetail{Name: "slots_without_owner", Value: shortened(unowned)})
	}
	if len(failed) > 0 {
		details = append(details, step.NewsDetail{Name: "slots_of_failed_nodes", Value: shortened(lost)},
			step.NewsDetail{Name: "failed_nodes", Value: strconv.Itoa(len(failed))}, step.NewsDetail{Name: "such_as", Value: strings.Join(failed[:min(len(failed), maxShownNodes)], ",")})
	}
	return details
}
