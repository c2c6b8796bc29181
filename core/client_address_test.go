package core

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/settings"
)

func TestClientsGetTheAddressThatIsAnnouncedToThem(t *testing.T) {
	g := newTestGroup(t, 2)
	announce := func(pairs string) {
		g.expect(0, "CONFIG SET "+pairs, replyOK)
		for range 20 {
			g.advance(100 * time.Millisecond)
		}
	}
	h, get := g.nodes[1], "GET "+slotKey(5)
	h.step(&ClientOpened{Client: 1, Remote: netip.MustParseAddrPort("[2001:db8::9]:5000")})
	h.step(&ClientOpened{Client: 2, TLS: true})
	ipv4, ipv6, encrypted := shardClient{h, 0}, shardClient{h, 1}, shardClient{h, 2}

	announce("cluster-announce-ip shop_redis-1")
	ipv4.expect(get, "-MOVED 5 shop_redis-1:7001")
	announce("cluster-announce-client-ipv4 192.0.2.1 cluster-announce-client-port 80 cluster-announce-client-tls-port 443")
	ipv4.expect(get, "-MOVED 5 192.0.2.1:80")
	ipv6.expect(get, "-MOVED 5 shop_redis-1:80")
	encrypted.expect(get, "-MOVED 5 192.0.2.1:443")
	announce("cluster-announce-client-ipv6 2001:db8::1")
	ipv6.expectAmong(get+", CLUSTER SLOTS", "-MOVED 5 2001:db8::1:80", "2001:db8::1 :80")
	ipv4.expectAmong("CLUSTER SLOTS, CLUSTER NODES, CLUSTER SHARDS", "192.0.2.1 :80", "192.0.2.1:80@17001", "ip 192.0.2.1")
	if node, _ := h.node.State().Node(g.nodes[0].node.ID()); node.Host != "127.0.0.1" {
		t.Errorf("the peers have the address %s", node.Host)
	}

	// redis-cli passes the address for clients to MIGRATE.
	key := slotKey(9000)
	g.expect(1, "SET "+key+" 1", replyOK)
	g.expect(0, "CLUSTER SETSLOT 9000 IMPORTING "+nodeName(1), replyOK)
	g.expect(1, "CLUSTER SETSLOT 9000 MIGRATING "+nodeName(0), replyOK)
	g.expect(1, "MIGRATE 192.0.2.1 80 "+key+" 0 1000", replyOK)
	ipv4.expect("GET "+key, "-ASK 9000 192.0.2.1:80")
}

func TestAddressForClientsWaitsForFormat7(t *testing.T) {
	g := newTestGroupOf(t, 2, func() Options {
		options, own := testOptions(), settings.Default()
		own.HoldUpgrade, own.AnnounceClientIPv4 = true, "192.0.2.1"
		options.Settings = &own
		return options
	})
	if got := g.do(1, "GET "+slotKey(5)); !strings.HasPrefix(got, "-MOVED 5 127.0.0.1:") {
		t.Errorf("below format level 7: %q", got)
	}
	for i := range g.nodes {
		g.expect(i, "CONFIG SET cluster-hold-upgrade no", replyOK)
	}
	g.awaitReply(1, "GET "+slotKey(5), "-MOVED 5 192.0.2.1:")
}

func TestSentinelNamesTheAddressForClients(t *testing.T) {
	s := newSentinelShard(t)
	s.address().expect("CONFIG SET cluster-announce-client-ipv4 192.0.2.1 cluster-announce-client-port 80", "+OK")
	s.run(2 * time.Second)
	s.connect(s.replica, ClientOpened{}).expect("SENTINEL GET-MASTER-ADDR-BY-NAME mymaster", "192.0.2.1 80")
}
