package notices

import (
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/internal/clients"
	"github.com/ember-cluster/ember/core/internal/env"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/store/session"
	"github.com/ember-cluster/ember/core/topology"
)

// This file decides when a notice is sent, and to which clients.

const (
	// quietPeriod is how long the slots must be stable before a notice is sent, and maxDelay the
	// longest that it waits for that. A reshard thus causes one notice a second, not one for each slot.
	quietPeriod = 250 * time.Millisecond
	maxDelay    = time.Second
	// A step sends notices to at most stepClients, and stops once it has sent stepBytes.
	stepClients = 1000
	stepBytes   = 1 << 20
)

// Notifier sends the notices of one node.
type Notifier struct {
	// since is the configuration before the first change that is not reported yet, or nil.
	since *topology.State
	// due is when those changes are reported, which is no later than latest.
	due, latest time.Duration
	// down has the primaries from which a replica has taken over since then.
	down []topology.NodeID
	// outbox has the pushes that later steps will send.
	outbox []delivery

	at       *step.Current
	sessions *session.Registry
	clients  *clients.Table
	view     *topology.View
}

// delivery is a push for one client. Clients share the bytes.
type delivery struct {
	to   *clients.Client
	push []byte
}

// New returns a Notifier with nothing to report.
func New(e *env.Env, table *clients.Table, view *topology.View) Notifier {
	return Notifier{due: step.Never, at: e.At, sessions: e.Sessions, clients: table, view: view}
}

// OnConfig schedules the notices for the changes from a configuration to the current one.
func (n *Notifier) OnConfig(before *topology.State) {
	now := n.view.State
	if !n.sessions.WantNotices() || before.Cluster != now.Cluster {
		n.reset()
		return
	}
	for _, old := range before.Shards() {
		lost, replaced := lostSlots(before, now, &old, n.view.Self)
		if lost.Empty() {
			continue
		}
		if n.since == nil {
			n.since = before
			n.latest = n.at.Now + maxDelay
		}
		n.due = min(n.at.Now+quietPeriod, n.latest)
		if replaced && n.isDown(old.Primary) {
			n.down = append(n.down, old.Primary)
		}
		if replaced {
			current, _ := now.Shard(old.ID)
			n.preempt(failoverID(&current))
		}
	}
}

// preempt sends node-redis an empty notice on its connections for reads at replicas, so that it ignores
// the real one with that ID.
func (n *Notifier) preempt(id int64) {
	empty := beginPush(id, 0).Buf
	for s := range n.sessions.Notified() {
		if s.ReadOnly && strings.HasPrefix(s.LibraryName, "node-redis") {
			n.outbox = append(n.outbox, delivery{n.clients.ByID[s.Connection], empty})
		}
	}
}

func (n *Notifier) reset() {
	n.since = nil
	n.due = step.Never
	n.down = nil
}

// isDown reports whether a former primary may be unable to redirect its clients. After a handover it
// stays in sync. After a takeover it does so only if min-in-sync requires that.
func (n *Notifier) isDown(id topology.NodeID) bool {
	shard, _ := n.view.State.ShardOf(id)
	return !slices.Contains(shard.InSync, id) || n.view.Health(id) != topology.Alive
}

// Deadline returns when Advance has something to do next.
func (n *Notifier) Deadline() time.Duration {
	if len(n.outbox) > 0 {
		return n.at.Now
	}
	return n.due
}

// Advance sends the notices that are due, as far as one step may.
func (n *Notifier) Advance() {
	if len(n.outbox) == 0 && n.due <= n.at.Now {
		if n.view.State.AssignedSlots() == slots.Count {
			n.report()
		}
		n.reset()
	}
	for count, bytes := 0, 0; len(n.outbox) > 0 && count < stepClients && bytes < stepBytes; count++ {
		next := n.outbox[0]
		n.outbox = n.outbox[1:]
		if listens(next.to) {
			n.clients.Push(&next.to.Session, next.push)
			bytes += len(next.push)
		}
	}
	if len(n.outbox) == 0 {
		n.outbox = nil
	}
}

// report fills the outbox with a notice for each primary that has lost slots.
func (n *Notifier) report() {
	now := n.view.State
	for _, old := range n.since.Shards() {
		lost, replaced := lostSlots(n.since, now, &old, n.view.Self)
		if lost.Empty() {
			continue
		}
		full := notice{id: migrationID(now), targets: targetsOf(now, &lost)}
		full.source, _ = n.since.Node(old.Primary)
		if replaced {
			current, _ := now.Shard(old.ID)
			full.id = failoverID(&current)
		}
		n.address(&full)
	}
}

// variant is what the bytes of a notice depend on.
type variant struct{ tls, ipv6, reloads bool }

// address puts a notice into the outbox for each client that should get it.
func (n *Notifier) address(full *notice) {
	isOwn := full.source.ID == n.view.Self
	isDown := !isOwn && slices.Contains(n.down, full.source.ID) && n.isDown(full.source.ID)
	own, _ := n.view.State.ShardOf(n.view.Self)
	hasSlots := own.Primary == n.view.Self && !n.view.State.SlotsOf(own.ID).Empty()
	short := reloadNotice(n.view, full)
	blocking := n.blockingHosts()
	pushes := map[variant][]byte{}
	for s := range n.sessions.Notified() {
		c := n.clients.ByID[s.Connection]
		form := full
		switch {
		case strings.HasPrefix(s.LibraryName, "redis-py"):
			continue
		case strings.HasPrefix(s.LibraryName, "go-redis") && !isDown:
			continue
		case strings.HasPrefix(s.LibraryName, "go-redis"):
			form = &short
		case isDown:
		case !isOwn || s.ReadOnly || blocking[hostOf(s)]:
			continue
		case !hasSlots && strings.HasPrefix(s.LibraryName, "node-redis"):
			continue
		}
		v := variant{tls: s.TLS, ipv6: s.UsesIPv6(), reloads: form == &short}
		push, isEncoded := pushes[v]
		if !isEncoded {
			push = form.encode(n.view, c)
			pushes[v] = push
		}
		if push != nil {
			n.outbox = append(n.outbox, delivery{c, push})
		}
	}
}

// blockingHosts returns the hosts of the clients that want notices and may wait long for a reply. A
// library has several connections to a node, and a notice on one affects all.
func (n *Notifier) blockingHosts() map[netip.Addr]bool {
	hosts := map[netip.Addr]bool{}
	for s := range n.sessions.Notified() {
		c := n.clients.ByID[s.Connection]
		if c.HasBlocked || c.RepliesOwed > 0 || c.Held&(clients.HeldByPause|clients.HeldByScript) != 0 {
			hosts[hostOf(s)] = true
		}
	}
	return hosts
}

// hostOf returns a client's IP address, or the zero address for a Unix socket.
func hostOf(s *session.Session) netip.Addr {
	address, _ := netip.ParseAddrPort(s.Address)
	return address.Addr()
}

// listens reports whether a client still wants notices, and would read one as a push. Libraries read
// the connection of a subscriber or a monitor with other code, and a client without replies may not
// read at all.
func listens(c *clients.Client) bool {
	s := &c.Session
	isOpen := !c.Closed && !c.Closing && !s.CloseAfterReply
	readsPushes := s.Protocol == 3 && s.Replies != session.ReplyOff && c.Held&clients.HeldByExport == 0
	hasOtherPushes := s.Subscribed() || s.Monitor
	return isOpen && s.Notices && readsPushes && !hasOtherPushes
}
