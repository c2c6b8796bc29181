package command

import (
	"fmt"

	"github.com/ember-cluster/ember/core/store/session"
	"github.com/ember-cluster/ember/core/topology"
)

// This file publishes Sentinel's events to a node's own subscribers. Each gets the ports of its
// kind of connection.

const (
	// switchChannel is the channel on which a node announces a new primary.
	switchChannel = "+switch-master"
	// errSwitchChannel keeps an application from sending Sentinel clients to another node.
	errSwitchChannel Error = "ERR The channel +switch-master is reserved for Sentinel's events"
)

// AnnouncePrimary publishes +switch-master to the node's own subscribers if the primary's address
// has changed.
func AnnouncePrimary(c *Context, old, now *topology.Node) {
	view := c.Server.View()
	c.Sessions.Announce(switchChannel, matchChannel, func(to *session.Session) string {
		from := fmt.Sprint(sentinelHost(view, to, old), " ", dataPort(to, old))
		next := fmt.Sprint(sentinelHost(view, to, now), " ", dataPort(to, now))
		if from == next || sentinelHost(view, to, old) == "" {
			return ""
		}
		return c.Settings.SentinelName + " " + from + " " + next
	})
}

// AnnounceEvent publishes an event such as +sdown about a member of the node's shard. role is what
// Sentinel calls it in this event: master, slave or sentinel.
func AnnounceEvent(c *Context, channel, role string, id topology.NodeID) {
	c.Sessions.Announce(channel, matchChannel, func(to *session.Session) string {
		s := newSentinelView(c, to)
		node, _ := s.view.State.Node(id)
		primaryHost, primaryPort := s.address(&s.primary)
		primary := c.Settings.SentinelName + " " + primaryHost + " " + primaryPort
		host, port := s.address(&node)
		name := host + ":" + port
		switch role {
		case "master":
			return "master " + primary
		case "sentinel":
			if name, port = id.String(), s.peerPort(&node); port == "" {
				return ""
			}
		}
		return role + " " + name + " " + host + " " + port + " @ " + primary
	})
}
