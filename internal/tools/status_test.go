package tools

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"
)

// fakeCluster holds the answers of the nodes a:1 and b:1, the primaries, and c:1, a's replica.
type fakeCluster map[string]*answer

const fakeNodes = `aa a:1@2 master - 0 0 1 connected 0-99
bb b:1@2 master - 0 0 2 connected 100-16383
cc c:1@2 slave aa 0 0 1 connected
`

func newFakeCluster() fakeCluster {
	c := fakeCluster{}
	for _, host := range []string{"a", "b", "c"} {
		c[host+":1"] = &answer{address: host + ":1", nodes: fakeNodes, zones: map[string]string{"aa": "east", "cc": "west"}}
		c.set(host, "run_id:"+host+host, "tcp_port:1", "ember_ready:1", "cluster_state:ok", "cluster_known_nodes:3", "cluster_voters:3",
			"cluster_voter:1", "cluster_config_version:5", "used_memory:2048", "db0:keys=7,expires=0")
	}
	c.set("a", "ember_in_sync_replicas:1", "master_repl_offset:50", "connected_slaves:1", "slave0:ip=c,port=1,state=online,offset=47,lag=0")
	return c
}

// set overrides fields of a node's INFO.
func (c fakeCluster) set(host string, fields ...string) {
	c[host+":1"].info = strings.Join(fields, "\r\n") + "\r\n" + c[host+":1"].info
}

// fail stops nodes, and makes the others flag them.
func (c fakeCluster) fail(hosts ...string) {
	for _, host := range hosts {
		delete(c, host+":1")
		for _, a := range c {
			a.nodes = strings.Replace(a.nodes, " "+host+":1@2 ", " "+host+":1@2 fail,", 1)
		}
	}
}

func (c fakeCluster) ask(address string) *answer {
	if a := c[address]; a != nil {
		return a
	}
	return &answer{address: address, err: errors.New("connection refused")}
}

func (c fakeCluster) status(t *testing.T, addresses ...string) (verdict, string) {
	t.Helper()
	cluster, err := survey(addresses, c.ask)
	if err != nil {
		return unknown, err.Error()
	}
	var out strings.Builder
	found := diagnose(cluster)
	if err := printStatus(&out, cluster, found, false); err != nil {
		t.Fatal(err)
	}
	return found.verdict(), out.String()
}

func TestStatusOfAHealthyCluster(t *testing.T) {
	c := newFakeCluster()
	c["b:1"].exports = []runningExport{{"100-199", "aa", "snapshotting", "3 of 7 keys"}}
	const want = `The cluster is healthy. Shards: 2. Nodes: 3 of 3 ready. Voters: 3.

slots  node  id  zone  role     voter  state    lag  keys  memory
100    a:1   aa  east  primary  yes    ready    -    7     2.00K
       c:1   cc  west  replica  yes    in sync  3    7     2.00K
16284  b:1   bb  -     primary  yes    ready    -    7     2.00K

Migrations:
  Slots 100-199 from b:1 to a:1: 3 of 7 keys.
`
	if verdict, got := c.status(t, "nowhere:1", "c:1"); verdict != healthy || got != want {
		t.Errorf("verdict %d:\n%s", verdict, got)
	}
}

func TestStatusNotesAnUnprotectedBus(t *testing.T) {
	for protection, want := range map[string]string{
		"none": "bus of b:1 is unprotected", "password": "needs the password", "encrypted": "", "local": "",
	} {
		c := newFakeCluster()
		c.set("b", "cluster_bus_protection:"+protection)
		verdict, got := c.status(t, "a:1")
		_, notes, noted := strings.Cut(got, "Notes:")
		if verdict != healthy || noted != (want != "") || !strings.Contains(notes, want) {
			t.Errorf("%s: verdict %d:\n%s", protection, verdict, got)
		}
	}
}

func TestStatusFindsProblems(t *testing.T) {
	for _, test := range []struct {
		change  func(fakeCluster)
		verdict verdict
		text    string
	}{
		{func(c fakeCluster) { delete(c, "a:1") }, unknown, "connection refused"},
		{func(c fakeCluster) { delete(c, "b:1") }, down, "The primary of the slots 100-16383, b:1, cannot be reached."},
		{func(c fakeCluster) { c.fail("b") }, down, `run: embernode restore-cluster --slots "100-16383" BACKUP a:1`},
		{func(c fakeCluster) { delete(c, "c:1") }, degraded, "Only 2 of 3 voters can be reached. If one more"},
		{func(c fakeCluster) { c.set("a", "ember_loop_recent_delay_percent:60") }, atRisk, "event loop of a:1 is late 60% of the time"},
		{func(c fakeCluster) { c.set("a", "ember_loop_recent_delay_percent:30") }, healthy, "event loop of a:1 is late 30% of the time"},
		{func(c fakeCluster) { c.set("a", "ember_loop_recent_delay_percent:30", "ember_member1:id=cc,slow=1") }, atRisk, "is late 30%"},
		{func(c fakeCluster) { c.set("b", "cluster_udp_problem:blocked") }, atRisk, "b:1 gets answers from other nodes only over TCP"},
		{func(c fakeCluster) { c.set("b", "cluster_udp_problem:unanswered") }, healthy, "so UDP may be blocked"},
		{func(c fakeCluster) { c.set("b", "cluster_voters:1") }, degraded, "still adding voters: raft has 1 of 3"},
		{func(c fakeCluster) { c.set("c", "run_id:dd") }, degraded, "another node, dd, answers at c:1 and has 7 keys"},
		{func(c fakeCluster) { c.set("b", "run_id:dd") }, down, `restore-cluster --slots "100-16383"`},
		{func(c fakeCluster) { c.set("c", "ember_ready:0", "ember_not_ready_reason:why\x1b") }, degraded, "c:1 is not ready: why?."},
		{func(c fakeCluster) { c.set("b", "aof_last_write_status:err") }, degraded, "The disk of b:1 is nearly full"},
		{func(c fakeCluster) { c.set("a", "ember_in_sync_replicas:0") }, degraded, "No replica of a:1 is in sync"},
		{func(c fakeCluster) {
			c.set("b", "tls_certificate_status:expiring", "tls_certificate_expires_in_seconds:300000")
		}, atRisk, "certificate of b:1 expires in 3 days"},
		{func(c fakeCluster) {
			c.set("b", "tls_certificate_status:expired", "tls_certificate_expires_in_seconds:-13")
		}, degraded, "certificate of b:1 expired 13s ago"},
		{func(c fakeCluster) { c.set("b", "maxmemory:2100", "maxmemory_policy:noeviction") }, atRisk, "b:1 uses 97% of its memory"},
		{func(c fakeCluster) {
			c.set("b", "maxmemory:2000", "maxmemory_policy:volatile-lru", "ember_evictable_keys:0")
		}, atRisk, "b:1 has reached its memory limit"},
		{func(c fakeCluster) {
			c.set("b", "maxmemory:2000", "maxmemory_policy:volatile-lru", "ember_evictable_keys:5")
		}, healthy, "is healthy"},
		{func(c fakeCluster) {
			c.set("a", "ember_member0:id=aa,recent_wait_percent=0,slow=0", "ember_member1:id=cc,recent_wait_percent=40,slow=1")
		}, atRisk, "c:1 is slow: the writes of a:1 wait for it 40% of the time."},
		{func(c fakeCluster) {
			c.set("a", "ember_replication_ack:async", "ember_member1:id=cc,recent_wait_percent=40,slow=1")
		}, atRisk, "c:1 is slow: it lags behind a:1 40% of the time."},
		{func(c fakeCluster) { c.set("a", "ember_member1:id=cc,slow=0,throttles=1") }, atRisk, "a:1 slows its writes until c:1"},
		{func(c fakeCluster) { c.set("a", "ember_member0:id=aa,recent_wait_percent=30,slow=1") }, atRisk, "The disk of a:1 is slow"},
		{func(c fakeCluster) {
			c.set("a", "cluster_placement_warnings:1", "cluster_placement_warning_0:one host")
		}, atRisk, "Warnings:\n  One host."},
		{func(c fakeCluster) { // the node that is asked first has an old configuration
			c.set("b", "cluster_config_version:6")
			c["b:1"].nodes = strings.Replace(fakeNodes, "100-16383", "200-16383", 1)
		}, down, "No shard owns the slots 100-199."},
		{func(c fakeCluster) { // a large cluster
			for i := range screenNodes {
				c["a:1"].nodes += fmt.Sprintf("e%d e%[1]d:1@2 master,fail - 0 0 1 disconnected\n", i)
			}
		}, degraded, "Shards without a problem: 2."},
	} {
		c := newFakeCluster()
		test.change(c)
		if verdict, got := c.status(t, "a:1"); verdict != test.verdict || !strings.Contains(got, test.text) {
			t.Errorf("verdict %d, want %d and %q:\n%s", verdict, test.verdict, test.text, got)
		}
	}
}

// A backup is the last resort, so status names it only if no member that answers has keys.
func TestStatusPrefersAReplicaToABackup(t *testing.T) {
	c := newFakeCluster()
	c.fail("a")
	if _, got := c.status(t, "b:1"); !strings.Contains(got, "TAKEOVER to c:1") || strings.Contains(got, "restore-cluster") {
		t.Errorf("with a replica that has keys:\n%s", got)
	}
	c["c:1"].info = "run_id:cc\r\ncluster_voter:1\r\ncluster_voters:3\r\n"
	c.set("b", "redis_mode:standalone")
	if _, got := c.status(t, "b:1"); !strings.Contains(got, "run: embernode restore-cluster BACKUP b:1") {
		t.Errorf("with an empty replica in standalone mode:\n%s", got)
	}
}

// TAKEOVER and restore-cluster need a majority of the voters.
func TestStatusAdvisesRecoverWithoutAMajority(t *testing.T) {
	c := newFakeCluster()
	c.fail("a", "b")
	_, got := c.status(t, "c:1")
	if !strings.Contains(got, "embernode recover") || strings.Contains(got, "TAKEOVER") || strings.Contains(got, "restore-cluster") {
		t.Error(got)
	}
}

func TestStatusSuspectsAPrimaryToWhichAllReplicasLookSlow(t *testing.T) {
	c := newFakeCluster()
	for _, a := range c {
		a.nodes = "aa a:1@2 master - 0 0 1 connected 0-16383\nbb b:1@2 slave aa 0 0 1 connected\ncc c:1@2 slave aa 0 0 1 connected\n"
	}
	c.set("a", "ember_member1:id=bb,recent_wait_percent=40,slow=1", "ember_member2:id=cc,recent_wait_percent=40,slow=1")
	if _, out := c.status(t, "a:1"); !strings.Contains(out, "All replicas of a:1 look slow") || strings.Contains(out, "c:1 is slow") {
		t.Error(out)
	}
}

func TestStatusDoesNotCountARestoredVoter(t *testing.T) {
	c := newFakeCluster()
	c.fail("c")
	c.set("b", "cluster_fail_reason:this node is restored from a backup, and waits")
	if _, got := c.status(t, "a:1"); !strings.Contains(got, "Only 1 of 3 voters can vote") || !strings.Contains(got, "embernode recover") {
		t.Error(got)
	}
}

func TestStatusAdvisesTheTimeoutOnlyForAShardThatIsDown(t *testing.T) {
	for ready, advised := range map[string]bool{"0": true, "1": false} {
		c := newFakeCluster()
		c.fail("c")
		c.set("a", "ember_ready:"+ready)
		if _, got := c.status(t, "a:1"); strings.Contains(got, "longest-log-timeout") != advised {
			t.Error(got)
		}
	}
}

func TestURLAsAddressIsNotQuoted(t *testing.T) {
	c := contacts{Addresses: []string{"redis://:secret@a:1"}}
	if _, err := c.addresses(); err == nil || strings.Contains(err.Error(), "secret") {
		t.Errorf("got the error %v", err)
	}
}

func TestStatusAdvisesNoRecoveryDuringATakeOver(t *testing.T) {
	for _, missing := range [][]string{{"b"}, {"b", "c"}} {
		c := newFakeCluster()
		c.fail(missing...)
		c.set("a", "ember_ready:0", "ember_not_ready_reason:primary bb does not run")
		for _, a := range c {
			a.nodes = strings.Replace(a.nodes, " b:1@2", " unknown.invalid:1@2", 1)
		}
		_, got := c.status(t, "a:1")
		advisesRecovery := strings.Contains(got, "longest-log-timeout") || strings.Contains(got, "embernode re")
		if advisesRecovery || !strings.Contains(got, "does not run") {
			t.Error(got)
		}
	}
}

// An error of the resolver would send the operator looking for a fault in DNS.
func TestStatusDoesNotLookUpAnUnknownHost(t *testing.T) {
	err := new(remote).ask("unknown.invalid:1", time.Second).err
	if err == nil || !strings.Contains(err.Error(), "has not recorded its address") {
		t.Errorf("the error is %v", err)
	}
}
