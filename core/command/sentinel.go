package command

import (
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/ember-cluster/ember/core/session"
	"github.com/ember-cluster/ember/core/topology"
)

// In standalone mode every node answers the commands with which clients ask Redis Sentinel for the
// primary. The answers come from the configuration, so there is nothing to monitor or to vote on.
var sentinelSpecs = []*Spec{{
	Name: "sentinel", Arity: -2,
	Group: "sentinel", Since: "2.8.4", Summary: "Finds the primary and its replicas, in standalone mode.", Complexity: "Depends on the subcommand.",
	Subcommands: []*Spec{
		sentinelSpec("get-master-addr-by-name", "Returns the address of the primary.", true, sentinelAddress),
		sentinelSpec("master", "Describes the primary.", true, (*sentinelView).writePrimary),
		sentinelSpec("masters", "Returns a list that describes the primary.", false, func(s *sentinelView) { s.Reply.Array(1); s.writePrimary() }),
		sentinelSpec("replicas", "Describes the replicas.", true, sentinelReplicas),
		sentinelSpec("slaves", "Describes the replicas.", true, sentinelReplicas),
		sentinelSpec("sentinels", "Describes the other nodes, which answer these commands too.", true, sentinelPeers),
		sentinelSpec("failover", "Starts a coordinated failover to an in-sync replica.", true, sentinelFailover),
		sentinelSpec("myid", "Returns the ID of this node.", false, func(s *sentinelView) { s.Reply.BulkString(s.view.Self.String()) }),
		helpSpec("sentinel", "sentinel", "6.2.0", 0),
	},
}}

const (
	errNoSentinel    Error = "ERR SENTINEL is available only in standalone mode"
	errNoSuchPrimary Error = "ERR No such master with that name"
	errNoGoodReplica Error = "NOGOODSLAVE No suitable replica to promote"
	// switchChannel is the channel on which a node announces a new primary.
	switchChannel = "+switch-master"
)

// sentinelView is the shard as one Sentinel command sees it.
type sentinelView struct {
	*Context
	view    *topology.View
	shard   topology.Shard
	primary topology.Node
}

// sentinelSpec returns a subcommand of SENTINEL. If named is set, it takes the primary's name.
func sentinelSpec(name, summary string, named bool, run func(*sentinelView)) *Spec {
	spec := &Spec{
		Name: "sentinel|" + name, Arity: 2, Flags: NoScript | Loading | Stale | AllowBusy,
		Group: "sentinel", Since: "2.8.4", Summary: summary, Complexity: "O(N) in the number of nodes",
	}
	if named {
		spec.Arity, spec.Arguments = 3, []Argument{{Name: "master-name", Type: StringArgument}}
	}
	if name == "failover" {
		spec.Flags = Admin | NoScript | Stale
	}
	spec.Run = func(c *Context) {
		s := sentinelView{Context: c, view: c.Server.View()}
		s.shard, _ = s.view.State.ShardOf(s.view.Self)
		s.primary, _ = s.view.State.Node(s.shard.Primary)
		switch unknown := named && string(c.Args[2]) != c.Settings.SentinelName; {
		case !c.standalone():
			c.fail(errNoSentinel)
		case unknown && name == "get-master-addr-by-name":
			c.Reply.NullArray()
		case unknown:
			c.fail(errNoSuchPrimary)
		default:
			run(&s)
		}
	}
	return spec
}

// confirmed reports whether the node has reason to believe that the primary serves: it is the
// primary and has not given up on its lease, or it is a replica that hears the primary. Otherwise
// the node may be cut off from a failover, and clients must ask another one.
func (s *sentinelView) confirmed() bool {
	if owner, _ := s.view.State.Owner(0); owner.ID != s.shard.ID || s.view.Outdated {
		return false
	}
	return s.shard.Primary == s.view.Self || s.Server.Copies().Linked
}

// sentinelHost returns the host at which clients reach a node. It is empty only for a single node
// that does not know its own address.
func sentinelHost(view *topology.View, node *topology.Node) string {
	if view.Endpoint == topology.EndpointHostname && node.Hostname != "" {
		return node.Hostname
	}
	return node.Host
}

// address returns the host and port at which the client reaches a node.
func (s *sentinelView) address(node *topology.Node) (host, port string) {
	if host = sentinelHost(s.view, node); host == "" {
		host = "127.0.0.1"
		if local, err := netip.ParseAddrPort(s.Session.LocalAddress); err == nil {
			host = local.Addr().Unmap().String()
		}
	}
	if s.Session.TLS {
		return host, strconv.Itoa(int(node.TLSPort))
	}
	return host, strconv.Itoa(int(node.ClientPort))
}

func sentinelAddress(s *sentinelView) {
	if !s.confirmed() {
		s.Reply.NullArray()
		return
	}
	host, port := s.address(&s.primary)
	s.Reply.Array(2)
	s.Reply.BulkString(host)
	s.Reply.BulkString(port)
}

// writeNode describes a node with the fields that all kinds have, and then with more.
func (s *sentinelView) writeNode(node *topology.Node, name, flags string, more ...string) {
	host, port := s.address(node)
	if name == "" {
		name = host + ":" + port
	}
	words := append([]string{
		"name", name, "ip", host, "port", port, "runid", node.ID.String(), "flags", flags,
		"down-after-milliseconds", strconv.FormatInt(s.Settings.NodeTimeout, 10),
	}, more...)
	s.Reply.Map(len(words) / 2)
	for _, word := range words {
		s.Reply.BulkString(word)
	}
}

// downUnless returns the flags of a node with the given role.
func downUnless(up bool, role string) string {
	if up {
		return role
	}
	return "s_down," + role + ",disconnected"
}

func (s *sentinelView) writePrimary() {
	s.writeNode(&s.primary, s.Settings.SentinelName, downUnless(s.confirmed(), "master"),
		"role-reported", "master", "config-epoch", strconv.FormatUint(s.shard.Epoch, 10), "num-slaves", strconv.Itoa(len(s.shard.Members)-1),
		"num-other-sentinels", strconv.Itoa(len(s.shard.Members)-1), "quorum", strconv.Itoa(len(s.view.State.Voters())/2+1))
}

// sentinelReplicas shows a replica that is not in sync as down, so that clients do not read there.
func sentinelReplicas(s *sentinelView) {
	host, port := s.address(&s.primary)
	s.Reply.Array(len(s.shard.Members) - 1)
	for _, id := range s.shard.Members {
		if node, _ := s.view.State.Node(id); id != s.shard.Primary {
			up, link := s.view.Reaches(id) && slices.Contains(s.shard.InSync, id), "err"
			if up {
				link = "ok"
			}
			s.writeNode(&node, "", downUnless(up, "slave"),
				"role-reported", "slave", "master-link-status", link, "master-host", host, "master-port", port, "replica-announced", "1")
		}
	}
}

// sentinelPeers lists the client ports, because the configuration has no Sentinel ports.
func sentinelPeers(s *sentinelView) {
	s.Reply.Array(len(s.shard.Members) - 1)
	for _, id := range s.shard.Members {
		if node, _ := s.view.State.Node(id); id != s.view.Self {
			s.writeNode(&node, id.String(), downUnless(s.view.Reaches(id), "sentinel"))
		}
	}
}

func sentinelFailover(s *sentinelView) {
	mode := Coordinated
	if s.shard.Primary == s.view.Self {
		mode = Resignation
	}
	if s.Server.FailOver(mode) != nil {
		s.fail(errNoGoodReplica)
		return
	}
	s.ok()
}

// AnnouncePrimary publishes +switch-master to the node's own subscribers if the primary's address
// has changed.
func AnnouncePrimary(c *Context, old, now *topology.Node) {
	view := c.Server.View()
	from, to := fmt.Sprint(sentinelHost(view, old), " ", old.ClientPort), fmt.Sprint(sentinelHost(view, now), " ", now.ClientPort)
	if from != to && sentinelHost(view, old) != "" {
		Deliver(c.Sessions, false, []byte(switchChannel), []byte(c.Settings.SentinelName+" "+from+" "+to))
	}
}

// UsesSentinel reports whether a client uses the node as a Sentinel and not for data.
func UsesSentinel(s *session.Session) bool { return s.Sentinel || s.SubscribesTo(switchChannel) }

// sentinelPortCommands are the commands, with their subcommands, that the Sentinel port serves.
var sentinelPortCommands = strings.Fields(`sentinel ping info role hello auth client command quit reset
	subscribe unsubscribe psubscribe punsubscribe`)

// AdmitOnSentinelPort returns an error for a command that Redis Sentinel does not have.
func AdmitOnSentinelPort(spec *Spec, args [][]byte) error {
	if name, _, _ := strings.Cut(spec.Name, "|"); slices.Contains(sentinelPortCommands, name) {
		return nil
	}
	return Error(fmt.Sprintf("ERR unknown command '%s': this is the Sentinel port", cString(args[0])))
}

// sentinelRole implements ROLE on the Sentinel port.
func sentinelRole(c *Context) {
	c.Reply.Array(2)
	c.Reply.BulkString("sentinel")
	c.Reply.Array(1)
	c.Reply.BulkString(c.Settings.SentinelName)
}
