package command

import (
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/ember-cluster/ember/core/store/session"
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
		sentinelSpec("ckquorum", "Checks that enough nodes are reachable for a failover.", true, sentinelQuorum),
		sentinelSpec("myid", "Returns the ID of this node.", false, func(s *sentinelView) { s.Reply.BulkString(s.view.Self.String()) }),
		helpSpec("sentinel", "sentinel", "6.2.0", 0),
	},
}}

const (
	errNoSentinel    Error = "ERR SENTINEL is available only in standalone mode"
	errNoSuchPrimary Error = "ERR No such master with that name"
	errNoGoodReplica Error = "NOGOODSLAVE No suitable replica to promote"
	errOutOfTouch    Error = "IDONTKNOW This node is out of touch with the others"
)

// Sentinel is what a node knows about its shard in standalone mode, besides the configuration.
type Sentinel interface {
	// PrimaryUp reports whether the node has reason to believe that the primary serves.
	PrimaryUp() bool
	// InTouch reports whether the node would learn of a failover: the primary is up, or a majority
	// of the voters is usable.
	InTouch() bool
	// UsableVoters returns the number of voters that the node reaches, including itself.
	UsableVoters() int
	// Port returns another member's plain or TLS Sentinel port, or 0 if none is known.
	Port(id topology.NodeID, tls bool) uint16
}

// sentinelView is the shard as one client sees it.
type sentinelView struct {
	*Context
	client  *session.Session
	view    *topology.View
	shard   topology.Shard
	primary topology.Node
}

func newSentinelView(c *Context, client *session.Session) *sentinelView {
	s := &sentinelView{Context: c, client: client, view: c.Server.View()}
	s.shard, _ = s.view.State.ShardOf(s.view.Self)
	s.primary, _ = s.view.State.Node(s.shard.Primary)
	return s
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
		spec.Arity = -3
		spec.Arguments = append(spec.Arguments, Argument{Name: "coordinated", Type: TokenArgument, Token: "COORDINATED", Optional: true})
	}
	spec.Run = func(c *Context) {
		// Some clients take nil for the final answer, and ask another Sentinel only if this one is
		// down.
		mustBeCurrent := name == "get-master-addr-by-name" || c.Session.Sentinel && name != "ckquorum" && name != "myid"
		switch unknown := named && string(c.Args[2]) != c.Settings.SentinelName; {
		case !c.standalone() || c.Sentinel == nil:
			c.fail(errNoSentinel)
		// Some clients take whatever answers SENTINEL MASTERS for a Sentinel.
		case c.Session.PrimaryPort:
			c.fail(Error(fmt.Sprintf("ERR unknown command '%s': this is the primary port", cString(c.Args[0]))))
		case unknown && name == "get-master-addr-by-name":
			c.Reply.NullArray()
		case unknown:
			c.fail(errNoSuchPrimary)
		case mustBeCurrent && !c.Sentinel.InTouch() && c.InTransaction:
			c.fail(errOutOfTouch)
		case mustBeCurrent && !c.Sentinel.InTouch():
			c.Session.CloseAfterReply = true
		default:
			run(newSentinelView(c, c.Session))
		}
	}
	return spec
}

// primaryUp reports whether the primary is shown without the flag s_down.
func (s *sentinelView) primaryUp() bool { return s.Sentinel.InTouch() && s.Sentinel.PrimaryUp() }

// dataPort returns a node's client port of the same kind as a client's connection, if it has one.
func dataPort(client *session.Session, node *topology.Node) uint16 {
	shown := node.ForClient(client.UsesIPv6())
	if client.TLS && shown.TLSPort != 0 {
		return shown.TLSPort
	}
	return shown.ClientPort
}

// sentinelHost returns the host at which a client reaches a node. It is empty only for a single node
// that does not know its own address.
func sentinelHost(view *topology.View, client *session.Session, node *topology.Node) string {
	if view.Endpoint == topology.EndpointHostname && node.Hostname != "" {
		return node.Hostname
	}
	return node.ForClient(client.UsesIPv6()).Host
}

// address returns the host and port at which the client reaches a node.
func (s *sentinelView) address(node *topology.Node) (host, port string) {
	return DataAddress(s.view, s.client, node)
}

// DataAddress returns where a client reaches a node's data in standalone mode.
func DataAddress(view *topology.View, client *session.Session, node *topology.Node) (host, port string) {
	if host = sentinelHost(view, client, node); host == "" {
		host = "127.0.0.1"
		if local, err := netip.ParseAddrPort(client.LocalAddress); err == nil {
			host = local.Addr().Unmap().String()
		}
	}
	return host, strconv.Itoa(int(dataPort(client, node)))
}

// peerPort returns the port at which the client can use another node as it uses this one, or "".
func (s *sentinelView) peerPort(node *topology.Node) string {
	port := dataPort(s.client, node)
	if s.client.Sentinel {
		port = s.Sentinel.Port(node.ID, s.client.TLS)
	}
	if port == 0 || node.ID == s.view.Self {
		return ""
	}
	return strconv.Itoa(int(port))
}

// members returns the nodes of the shard, but only one for each address, because clients know a
// node by that alone. A node that has lost its disk stays a member for a while after a new one has
// taken its address.
func (s *sentinelView) members() (members []topology.Node) {
	for _, id := range s.shard.Members {
		node, _ := s.view.State.Node(id)
		at := slices.IndexFunc(members, func(other topology.Node) bool {
			return other.Host == node.Host && other.ClientPort == node.ClientPort && other.TLSPort == node.TLSPort
		})
		switch {
		case at < 0:
			members = append(members, node)
		case s.rank(id) > s.rank(members[at].ID):
			members[at] = node
		}
	}
	return members
}

// rank orders the members that have one address, by how likely each is to be running there.
func (s *sentinelView) rank(id topology.NodeID) (rank int) {
	for _, sign := range [...]bool{id == s.view.Self, s.view.Reaches(id), id == s.shard.Primary, slices.Contains(s.shard.InSync, id)} {
		rank *= 2
		if sign {
			rank++
		}
	}
	return rank
}

// replicas returns the members other than the primary.
func (s *sentinelView) replicas() []topology.Node {
	return slices.DeleteFunc(s.members(), func(node topology.Node) bool { return node.ID == s.shard.Primary })
}

// peers returns the members that have a peerPort.
func (s *sentinelView) peers() (peers []topology.Node) {
	for _, node := range s.members() {
		if s.peerPort(&node) != "" {
			peers = append(peers, node)
		}
	}
	return peers
}

func (s *sentinelView) quorum() int { return len(s.view.State.Voters())/2 + 1 }

func sentinelAddress(s *sentinelView) {
	host, port := s.address(&s.primary)
	s.Reply.Array(2)
	s.Reply.BulkString(host)
	s.Reply.BulkString(port)
}

// writeNode describes a node with the fields that all kinds have, and then with more.
func (s *sentinelView) writeNode(node *topology.Node, name, flags string, more ...string) {
	host, port := s.address(node)
	if strings.Contains(flags, "sentinel") {
		port = s.peerPort(node)
	}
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
	s.writeNode(&s.primary, s.Settings.SentinelName, downUnless(s.primaryUp(), "master"),
		"role-reported", "master", "config-epoch", strconv.FormatUint(s.shard.Epoch, 10), "num-slaves", strconv.Itoa(len(s.replicas())),
		"num-other-sentinels", strconv.Itoa(len(s.peers())), "quorum", strconv.Itoa(s.quorum()))
}

// sentinelReplicas shows a replica that is not in sync as down, so that clients do not read there.
func sentinelReplicas(s *sentinelView) {
	host, port := s.address(&s.primary)
	replicas := s.replicas()
	s.Reply.Array(len(replicas))
	for _, node := range replicas {
		up, link := s.view.Reaches(node.ID) && slices.Contains(s.shard.InSync, node.ID), "err"
		if up {
			link = "ok"
		}
		s.writeNode(&node, "", downUnless(up, "slave"),
			"role-reported", "slave", "master-link-status", link, "master-host", host, "master-port", port, "replica-announced", "1")
	}
}

func sentinelPeers(s *sentinelView) {
	peers := s.peers()
	s.Reply.Array(len(peers))
	for _, node := range peers {
		s.writeNode(&node, node.ID.String(), downUnless(s.view.Reaches(node.ID), "sentinel"))
	}
}

// sentinelQuorum counts the voters, because they decide a failover.
func sentinelQuorum(s *sentinelView) {
	usable := s.Sentinel.UsableVoters()
	if usable < s.quorum() {
		s.fail(Error(fmt.Sprintf("NOQUORUM %d usable Sentinels. "+
			"Not enough available Sentinels to reach the majority and authorize a failover", usable)))
		return
	}
	s.Reply.Simple(fmt.Sprintf("OK %d usable Sentinels. Quorum and failover authorization can be reached", usable))
}

// sentinelFields returns INFO sentinel.
func (c *Context) sentinelFields() []Field {
	s, status := newSentinelView(c, c.Session), "sdown"
	if s.primaryUp() {
		status = "ok"
	}
	host, port := s.address(&s.primary)
	return []Field{
		{"sentinel_masters", "1"}, {"sentinel_tilt", "0"}, {"sentinel_tilt_since_seconds", "-1"}, {"sentinel_running_scripts", "0"},
		{"sentinel_scripts_queue_length", "0"}, {"sentinel_simulate_failure_flags", "0"},
		{"master0", fmt.Sprintf("name=%s,status=%s,address=%s:%s,slaves=%d,sentinels=%d",
			c.Settings.SentinelName, status, host, port, len(s.replicas()), len(s.peers())+1)},
	}
}

// sentinelFailover accepts Valkey's option COORDINATED, which describes every such failover.
func sentinelFailover(s *sentinelView) {
	if options := s.Args[3:]; len(options) > 1 || len(options) == 1 && !isWord(options[0], "coordinated") {
		s.fail(errSyntax)
		return
	}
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
