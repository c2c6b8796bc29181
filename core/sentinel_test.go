package core

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"
)

// sentinelShard is three nodes in standalone mode that are in sync.
type sentinelShard struct {
	*testGroup
	// primary, replica and other are the indexes of the nodes at the start.
	primary, replica, other int
	lastClient              ClientID
}

func newSentinelShard(t testing.TB) *sentinelShard {
	return newSentinelShardOf(t, func(i int) Options { return memberOptions(i, 3) })
}

func newSentinelShardOf(t testing.TB, optionsOf func(i int) Options) *sentinelShard {
	s := &sentinelShard{testGroup: newSeparateGroup(t, 3, optionsOf)}
	s.advance(2*testInitDelay + 3*time.Second)
	for !s.isPrimary(s.primary) {
		s.primary++
	}
	s.replica, s.other = (s.primary+1)%3, (s.primary+2)%3
	return s
}

func (s *sentinelShard) isPrimary(i int) bool {
	return s.nodes[i].node.State().IsPrimaryOf(0, s.nodes[i].node.ID())
}

// runUntil advances in small steps, so that the test sees the first moment at which done is true.
func (s *sentinelShard) runUntil(what string, done func() bool) {
	s.t.Helper()
	s.poll(10*time.Millisecond, 20*time.Second, what, done)
}

// handOverTo makes a replica the primary.
func (s *sentinelShard) handOverTo(i int) {
	s.t.Helper()
	s.connect(i, ClientOpened{}).expect("SENTINEL FAILOVER mymaster", "+OK")
	s.advance(time.Second)
	if !s.isPrimary(i) {
		s.t.Fatal("the primary has not handed over")
	}
}

// shardClient is a connection to one of the nodes.
type shardClient struct {
	h  *harness
	id ClientID
}

func (s *sentinelShard) connect(i int, e ClientOpened) shardClient {
	s.lastClient++
	e.Client = s.lastClient
	s.nodes[i].step(&e)
	return shardClient{s.nodes[i], e.Client}
}

func (s *sentinelShard) connectSentinel(i int, tls bool) shardClient {
	port := 26000 + i
	if tls {
		port += 1000
	}
	return s.connect(i, ClientOpened{Local: netip.MustParseAddrPort(fmt.Sprint("10.0.0.", i+1, ":", port)), TLS: tls})
}

// ask sends commands that are separated by commas. It returns all new output, without the lengths
// of strings and arrays.
func (c shardClient) ask(commands string) string {
	for words := range strings.SplitSeq(commands, ",") {
		if words != "" {
			c.h.send(c.id, request(strings.Fields(words)...))
		}
	}
	var words []string
	for _, word := range strings.Fields(c.h.take(c.id)) {
		if isLength := len(word) > 1 && strings.Contains("$*%>=", word[:1]) && word[1] != '-'; !isLength {
			words = append(words, word)
		}
	}
	return strings.Join(words, " ")
}

func (c shardClient) expect(commands, want string) {
	c.h.t.Helper()
	if got := c.ask(commands); got != want {
		c.h.t.Errorf("%s: got %q, want %q", commands, got, want)
	}
}

func (c shardClient) expectAmong(commands string, parts ...string) {
	c.h.t.Helper()
	got := c.ask(commands)
	for _, part := range parts {
		if !strings.Contains(got, part) {
			c.h.t.Errorf("%s: %q lacks %q", commands, got, part)
		}
	}
}

func (c shardClient) closed() bool { return c.h.closed[c.id] }

const askForPrimary = "SENTINEL GET-MASTER-ADDR-BY-NAME mymaster"

// While the majority chooses a successor, its Sentinels stay up. Clients give up if none is.
func TestSentinelNamesSuccessorAtOnce(t *testing.T) {
	s := newSentinelShard(t)
	s.mute[s.primary] = true
	s.runUntil("there is a successor", func() bool {
		if s.connectSentinel(s.other, false).ask(askForPrimary) == "" {
			t.Fatal("a Sentinel of the majority looks down")
		}
		return s.isPrimary(s.replica) || s.isPrimary(s.other)
	})

	s = newSentinelShard(t)
	s.connect(s.replica, ClientOpened{}).expect("SENTINEL FAILOVER mymaster", "+OK")
	s.runUntil("the primary is deposed", func() bool { return !s.isPrimary(s.primary) })
	s.connectSentinel(s.primary, false).expectAmong(askForPrimary+", SENTINEL MASTERS", hostOf(s.replica)+" 7000", "flags master")
}

func TestSentinelNamesPortsOfClientsKind(t *testing.T) {
	s := newSentinelShard(t)
	for tls, port := range map[bool]string{false: "7000", true: "7100"} {
		s.connect(s.replica, ClientOpened{TLS: tls}).expectAmong("ROLE, INFO replication", ":"+port+" connected", "master_port:"+port)
		s.connect(s.primary, ClientOpened{TLS: tls}).expectAmong("ROLE, INFO replication", hostOf(s.other)+" "+port, ",port="+port)
		s.connect(s.primary, ClientOpened{TLS: tls}).expectAmong("SENTINEL SENTINELS mymaster", hostOf(s.other)+" port "+port)
	}
	plain, secure := s.connectSentinel(s.other, false), s.connectSentinel(s.other, true)
	plain.expectAmong("SENTINEL SENTINELS mymaster, SUBSCRIBE +switch-master", fmt.Sprint(hostOf(s.replica), " port ", 26000+s.replica))
	secure.expectAmong("SENTINEL SENTINELS mymaster, SUBSCRIBE +switch-master", fmt.Sprint(hostOf(s.replica), " port ", 27000+s.replica))
	s.handOverTo(s.replica)
	plain.expect("", fmt.Sprintf("message +switch-master mymaster %s 7000 %s 7000", hostOf(s.primary), hostOf(s.replica)))
	secure.expect("", fmt.Sprintf("message +switch-master mymaster %s 7100 %s 7100", hostOf(s.primary), hostOf(s.replica)))
}

func TestSentinelEvents(t *testing.T) {
	s := newSentinelShard(t)
	c := s.connectSentinel(s.replica, false)
	c.expectAmong("INFO", "redis_mode:sentinel", "# Sentinel sentinel_masters:1",
		"master0:name=mymaster,status=ok,address="+hostOf(s.primary)+":7000,slaves=2,sentinels=3")
	c.ask("PSUBSCRIBE *")
	s.handOverTo(s.replica)
	at, old := " @ mymaster "+hostOf(s.replica)+" 7000", hostOf(s.primary)
	asReplica := fmt.Sprintf("slave %s:7000 %s 7000%s", old, old, at)
	asSentinel := fmt.Sprint("sentinel ", s.nodes[s.primary].node.ID(), " ", old, " ", 26000+s.primary, at)
	c.expectAmong("", "+slave "+asReplica)
	s.mute[s.primary] = true
	s.advance(5 * time.Second)
	c.expectAmong("", "+sdown "+asReplica, "+sdown "+asSentinel)
	s.unmute(s.primary)
	s.advance(10 * time.Second)
	c.expectAmong("", "-sdown "+asReplica, "-sdown "+asSentinel)

	options := initOptions(s.other, 3)
	options.Databases, options.SentinelPort = 16, 26379
	s.restartWith(s.other, options)
	s.advance(5 * time.Second)
	c.expectAmong("", fmt.Sprint("+sentinel sentinel ", s.nodes[s.other].node.ID(), " ", hostOf(s.other), " 26379", at))
}

func TestSentinelListsAReplacedNodeOnce(t *testing.T) {
	s := newSentinelShard(t)
	options := initOptions(s.replica, 3)
	options.Databases, options.Announce.TLSPort = 16, 7100
	s.wipe(s.replica, options)
	s.runUntil("the new node is a member", func() bool {
		shard, _ := s.nodes[s.primary].node.State().Owner(0)
		return len(shard.Members) == 4
	})
	client := s.connect(s.primary, ClientOpened{})
	if got := client.ask("SENTINEL REPLICAS mymaster"); strings.Count(got, "ip "+hostOf(s.replica)) != 1 {
		t.Errorf("the replicas are %q", got)
	}
	client.expectAmong("SENTINEL MASTER mymaster", "num-slaves 2")
}
