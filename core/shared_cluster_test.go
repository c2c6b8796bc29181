package core

import (
	"strings"
	"testing"
	"time"
)

// sharingGroup is a cluster of three primaries that shares its users, among them app.
type sharingGroup struct {
	*testGroup
	lastClient ClientID
}

func newSharingGroup(t *testing.T) *sharingGroup {
	g := &sharingGroup{testGroup: newUnreplicatedGroupOf(t, 3, testOptions), lastClient: 100}
	g.change(0, "ACL SETUSER app on >old +@all, CLUSTER SHARED ADD users", "+OK +OK")
	return g
}

func (g *sharingGroup) connect(node int) shardClient {
	g.lastClient++
	g.nodes[node].open(g.lastClient)
	return shardClient{g.nodes[node], g.lastClient}
}

// change sends commands on a new connection, and waits for their replies.
func (g *sharingGroup) change(node int, commands, want string) {
	g.t.Helper()
	c := g.connect(node)
	got := c.ask(commands)
	for waited := 0; len(got) < len(want) && waited < 100; waited++ {
		g.advance(50 * time.Millisecond)
		got = strings.TrimSpace(got + " " + c.ask(""))
	}
	if !strings.HasPrefix(got, want) {
		g.t.Errorf("%s at node %d: got %q, want %q", commands, node, got, want)
	}
}

func TestClusterSharesOnlyWhatWasAdded(t *testing.T) {
	g := newSharingGroup(t)
	g.change(1, "CLUSTER SHARED ADD timeout, CONFIG SET timeout 90 maxmemory-samples 7, CONFIG GET maxmemory-samples",
		"+OK +OK maxmemory-samples 7")
	g.connect(2).expect("AUTH app old, CONFIG GET timeout, CONFIG GET maxmemory-samples, CLUSTER SHARED",
		"+OK timeout 90 maxmemory-samples 5 timeout users")
}

func TestSameChangeAtEveryNodeTakesEffectOnce(t *testing.T) {
	g := newSharingGroup(t)
	c := g.connect(2)
	c.expect("AUTH app old", "+OK")
	for i := range g.nodes {
		g.change(i, "ACL SETUSER app >new <old (~a)", "+OK")
	}
	g.change(1, "ACL SETUSER app <typo", "-ERR")
	if rules := c.ask("ACL LIST"); strings.Count(rules, "(~a") != 1 {
		t.Errorf("a client that had logged in before gets %q", rules)
	}
}

func TestNodeThatHasMissedARevocationClosesItsClients(t *testing.T) {
	for _, revocation := range []string{"ACL SETUSER app off", "ACL SETUSER app <old >new"} {
		g := newSharingGroup(t)
		g.mute[2] = true
		g.change(0, revocation, "+OK")
		revoked, other := g.connect(2), g.connect(2)
		revoked.expect("AUTH app old", "+OK")
		g.pass(2)
		g.unmute(2)
		g.pass(5)
		if !revoked.closed() || other.closed() {
			t.Errorf("after %s: closed are the revoked client: %t, another: %t", revocation, revoked.closed(), other.closed())
		}
	}
}

func TestNodeThatHasMissedARotationKeepsValidClients(t *testing.T) {
	g := newSharingGroup(t)
	g.change(0, "CLUSTER SHARED ADD requirepass, ACL SETUSER default >old >new", "+OK +OK")
	g.mute[2] = true
	g.change(0, "AUTH new, ACL SETUSER default <old", "+OK +OK")
	revoked, valid, arriving := g.connect(2), g.connect(2), g.connect(2)
	revoked.expect("AUTH old", "+OK")
	valid.expect("AUTH new", "+OK")
	g.pass(2)
	g.unmute(2)
	g.pass(5)
	if !revoked.closed() || valid.closed() || arriving.closed() {
		t.Errorf("closed: revoked %t, valid %t, before AUTH %t", revoked.closed(), valid.closed(), arriving.closed())
	}
}

func TestRestartedNodeCatchesUpBeforeALogin(t *testing.T) {
	g := newSharingGroup(t)
	g.mute[2] = true
	g.change(0, "ACL DELUSER app", ":1")
	g.restart(2)
	g.unmute(2)
	g.change(2, "AUTH app old", wrongPassword)
}

func TestNodeThatHasStoodStillCatchesUpBeforeALogin(t *testing.T) {
	g := newSharingGroup(t)
	g.mute[2] = true
	g.change(0, "ACL DELUSER app", ":1")
	for _, h := range g.nodes {
		h.clock.Now += 2 * time.Second
	}
	g.unmute(2)
	g.change(2, "AUTH app old", wrongPassword)
}

func TestNodeThatLeavesKeepsTheSharedUsers(t *testing.T) {
	g := newSharingGroup(t)
	g.change(1, "ACL SETUSER app <old >new", "+OK")
	g.change(0, "FLUSHALL, CLUSTER RESET", "+OK +OK")
	g.pass(3)
	g.restart(0)
	g.pass(3)
	if nodes := len(g.nodes[0].node.State().Nodes()); nodes != 1 {
		t.Fatalf("the node is in a cluster of %d", nodes)
	}
	g.change(0, "AUTH app old, AUTH app new", wrongPassword+" +OK")
}

func TestSingleNodeKeepsItsSharedUsersWhenItMeetsANewNode(t *testing.T) {
	g := &sharingGroup{testGroup: newSeparateGroup(t, 2, hostOptions), lastClient: 100}
	g.change(0, "CLUSTER ADDSLOTSRANGE 0 16383", "+OK")
	g.change(0, "ACL SETUSER app on >old, CLUSTER SHARED ADD users, ACL SETUSER app <old >new", "+OK +OK +OK")
	g.change(0, meetWords(1), "+OK")
	for i := range g.nodes {
		g.change(i, "AUTH app old, AUTH app new", wrongPassword+" +OK")
	}
}
