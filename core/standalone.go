package core

import (
	"slices"
	"strings"

	"github.com/ember-cluster/ember/core/internal/clients"
	"github.com/ember-cluster/ember/core/redirect"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/topology"
)

// This file has what a node does only in standalone mode, in which clients see one Redis server
// with replicas and Sentinel. The cluster has one shard, and each database is one of its slots
// (keyspace/databases.go), so commands take the same path as in cluster mode.

// primaryDownError refuses a read on a replica. Redis does that only with replica-serve-stale-data
// no, so the other text keeps the beginning, by which clients recognize the error.
func primaryDownError(serveStaleData bool) command.Error {
	if serveStaleData {
		return "MASTERDOWN Link with MASTER is down and this replica's data are incomplete or unconfirmed."
	}
	return "MASTERDOWN Link with MASTER is down and replica-serve-stale-data is set to 'no'."
}

// redirectToPrimary returns Valkey's REDIRECT if a replica should send a client that has declared
// CLIENT CAPA redirect to the primary. That holds for a write and, without READONLY, for a read.
func (n *Node) redirectToPrimary(c *clients.Client, spec *command.Spec) error {
	s := &c.Session
	if !s.FollowsRedirects || !n.space.Standalone() || s.PrimaryPort {
		return nil
	}
	primary, assigned := n.State().PrimaryOf(0)
	if !assigned || primary.ID == n.ID() {
		return nil
	}
	reads := readsData(spec) || (spec == execSpec && slices.ContainsFunc(c.Queue, func(q clients.Queued) bool { return readsData(q.Spec) }))
	if !c.ChangesData(spec) && (s.ReadOnly || !reads) {
		return nil
	}
	n.counters.Redirects++
	host, port := command.DataAddress(&n.view, s, &primary)
	return redirect.Error("REDIRECT " + host + ":" + port)
}

// readsData reports whether a command is a read or a script. Valkey runs a script at the replica,
// where its writes fail, so that an application with only scripts would never find the primary.
func readsData(spec *command.Spec) bool {
	return spec.Flags.Has(command.ReadOnly) || strings.HasPrefix(spec.Name, "eval") || strings.HasPrefix(spec.Name, "fcall")
}

// onPrimaryChanged tells the clients when the configuration names another primary. It runs before
// the node changes its role, so that no client of a primary reads from it as a replica.
func onPrimaryChanged(n *Node, before *topology.State) {
	old, had := before.PrimaryOf(0)
	now, has := n.State().PrimaryOf(0)
	if had && has && before.Cluster == n.State().Cluster {
		n.sentinel.onPrimaryChanged(&old, &now)
	}
	// A node that has yet to join calls itself a primary too.
	if own, _ := before.ShardOf(n.ID()); own.Primary == n.ID() && has && now.ID != n.ID() {
		n.closeApplications()
	}
}

// clientOpened adds a client, and closes it at once if this node would mislead it.
func (n *Node) clientOpened(e *ClientOpened) {
	c := n.clients.Open(clients.Opened(*e))
	if e.Certified != "" && !c.Session.Sentinel {
		n.context.Session = &c.Session
		n.context.LogInCertified(e.Certified)
	}
	switch s := &c.Session; {
	case !n.space.Standalone() || s.Internal() || s.Unix:
	case s.PrimaryPort:
		n.primaryClientOpened(c, e.Session)
	case s.Sentinel && !n.sentinel.InTouch():
		// Some clients ask only the first Sentinel whose handshake succeeds.
		n.clients.Close(c)
	case s.Sentinel:
		s.Users = n.access.sentinelUsers
		s.LogOut(n.access.users)
	case n.saves.HasHandedOver():
		// A proxy takes the node for the primary until its next check, and a client would get
		// READONLY.
		n.clients.Close(c)
	}
}

// closeApplications closes the connections of clients that use the node as their primary. Most do
// not follow redirects, so only a closed connection makes them ask for the primary again. The
// clients of the primary port move to the next primary instead.
func (n *Node) closeApplications() {
	for _, c := range n.clients.ByID {
		if c != nil && c.Session.PrimaryPort {
			n.moveClient(c)
			continue
		}
		if c == nil || c.Session.Internal() || command.UsesSentinel(&c.Session) {
			continue
		}
		if c.Session.FollowsRedirects && !c.Session.ReadOnly && c.Movable() {
			continue // its next command on data gets REDIRECT
		}
		// An operator gets the reply to a change of the configuration, and the rest of a backup.
		if len(c.Changes) == 0 && c.Session.LastCommand != "cluster|meet" && c.Held&clients.HeldByExport == 0 {
			n.clients.Close(c)
		}
	}
}

// onDatabasesSwapped fails the transactions that watch a key that exists in either of two swapped
// databases, and invalidates all client caches.
func onDatabasesSwapped(n *Node, swap *keyspace.Mutation) {
	a, b := swap.Swapped()
	swapped := func(name string) bool {
		slot, _ := n.space.Locate(name)
		return n.space.Database(slot) == a || n.space.Database(slot) == b
	}
	n.sessions.Flushed(swapped)
	n.sessions.Disowned(func(name string) bool {
		slot, key := n.space.Locate(name)
		_, found := n.space.Lookup(slot, key, n.at.Wall)
		return found && swapped(name)
	})
}

var moveSpec, copySpec = command.Lookup([]byte("move")), command.Lookup([]byte("copy"))

// spansDatabases reports whether a command may use keys outside the client's database.
func spansDatabases(spec *command.Spec) bool {
	return spec == execSpec || spec == moveSpec || spec == copySpec
}
