package status

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/internal/tools/remote"
	"github.com/ember-cluster/ember/internal/tools/survey"
	"github.com/ember-cluster/ember/internal/tools/survey/surveytest"
)

func statusOf(t *testing.T, c surveytest.Cluster, addresses ...string) (verdict, string) {
	t.Helper()
	cluster, err := survey.Take(addresses, c.Ask)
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
	c := surveytest.New()
	c["b:1"].Exports = []survey.Export{{Slots: "100-199", Target: "aa", State: "snapshotting", Message: "3 of 7 keys"}}
	const want = `The cluster is healthy. Shards: 2. Nodes: 3 of 3 ready. Voters: 3.

slots  node  id  zone  role     voter  state    lag  keys  memory
100    a:1   aa  east  primary  yes    ready    -    7     2.00K
       c:1   cc  west  replica  yes    in sync  3    7     2.00K
16284  b:1   bb  -     primary  yes    ready    -    7     2.00K

Migrations:
  Slots 100-199 from b:1 to a:1: 3 of 7 keys.
`
	if verdict, got := statusOf(t, c, "nowhere:1", "c:1"); verdict != healthy || got != want {
		t.Errorf("verdict %d:\n%s", verdict, got)
	}
}

func TestStatusNotesAnUnprotectedBus(t *testing.T) {
	for protection, want := range map[string]string{
		"none": "bus of b:1 is unprotected", "password": "needs the password", "encrypted": "", "local": "",
	} {
		c := surveytest.New()
		c.Set("b", "cluster_bus_protection:"+protection)
		verdict, got := statusOf(t, c, "a:1")
		_, notes, noted := strings.Cut(got, "Notes:")
		if verdict != healthy || noted != (want != "") || !strings.Contains(notes, want) {
			t.Errorf("%s: verdict %d:\n%s", protection, verdict, got)
		}
	}
}

func TestStatusFindsANodeThatIsLeftAtAnOldLevel(t *testing.T) {
	c := surveytest.New()
	c.Set("a", "cluster_format_level:8")
	c.Set("b", "cluster_format_level:7")
	c.Set("c", "cluster_format_level:8")
	if verdict, got := statusOf(t, c, "a:1"); verdict != down || !strings.Contains(got, "b:1 is still at an old format level") {
		t.Errorf("verdict %d:\n%s", verdict, got)
	}
}

func TestStatusFindsProblems(t *testing.T) {
	for _, test := range []struct {
		change  func(surveytest.Cluster)
		verdict verdict
		text    string
	}{
		{func(c surveytest.Cluster) { delete(c, "a:1") }, unknown, "connection refused"},
		{func(c surveytest.Cluster) { delete(c, "b:1") }, down, "The primary of the slots 100-16383, b:1, cannot be reached."},
		{func(c surveytest.Cluster) { c.Fail("b") }, down, `run: embernode restore-cluster --slots "100-16383" BACKUP a:1`},
		{func(c surveytest.Cluster) { delete(c, "c:1") }, degraded, "Only 2 of 3 voters can be reached. If one more"},
		{func(c surveytest.Cluster) { c.Set("a", "ember_loop_recent_delay_percent:60") },
			atRisk, "event loop of a:1 is late 60% of the time"},
		{func(c surveytest.Cluster) { c.Set("a", "ember_loop_recent_delay_percent:30") },
			healthy, "event loop of a:1 is late 30% of the time"},
		{func(c surveytest.Cluster) {
			c.Set("a", "ember_loop_recent_delay_percent:30", "ember_member1:id=cc,slow=1")
		}, atRisk, "is late 30%"},
		{func(c surveytest.Cluster) { c.Set("b", "cluster_udp_problem:blocked") },
			atRisk, "b:1 gets answers from other nodes only over TCP"},
		{func(c surveytest.Cluster) { c.Set("b", "cluster_udp_problem:unanswered") }, healthy, "so UDP may be blocked"},
		{func(c surveytest.Cluster) { c.Set("b", "cluster_voters:1") }, degraded, "still adding voters: raft has 1 of 3"},
		{func(c surveytest.Cluster) { c.Set("c", "run_id:dd") }, degraded, "another node, dd, answers at c:1 and has 7 keys"},
		{func(c surveytest.Cluster) { c.Set("b", "run_id:dd") }, down, `restore-cluster --slots "100-16383"`},
		{func(c surveytest.Cluster) { c.Set("c", "ember_ready:0", "ember_not_ready_reason:why\x1b") }, degraded, "c:1 is not ready: why?."},
		{func(c surveytest.Cluster) { c.Set("b", "aof_last_write_status:err") }, degraded, "The disk of b:1 is nearly full"},
		{func(c surveytest.Cluster) { c.Set("a", "ember_in_sync_replicas:0") }, degraded, "No replica of a:1 is in sync"},
		{func(c surveytest.Cluster) { c.Set("a", "ember_too_few_in_sync:1") }, down, "gone for good, CLUSTER FORGET them"},
		{func(c surveytest.Cluster) {
			c.Set("b", "tls_certificate_status:expiring", "tls_certificate_expires_in_seconds:300000")
		}, atRisk, "certificate of b:1 expires in 3 days"},
		{func(c surveytest.Cluster) {
			c.Set("b", "tls_certificate_status:expired", "tls_certificate_expires_in_seconds:-13")
		}, degraded, "certificate of b:1 expired 13s ago"},
		{func(c surveytest.Cluster) { c.Set("b", "maxmemory:2100", "maxmemory_policy:noeviction") }, atRisk, "b:1 uses 97% of its memory"},
		{func(c surveytest.Cluster) {
			c.Set("b", "maxmemory:2000", "maxmemory_policy:volatile-lru", "ember_evictable_keys:0")
		}, atRisk, "b:1 has reached its memory limit"},
		{func(c surveytest.Cluster) {
			c.Set("b", "maxmemory:2000", "maxmemory_policy:volatile-lru", "ember_evictable_keys:5")
		}, healthy, "is healthy"},
		{func(c surveytest.Cluster) {
			c.Set("a", "ember_member0:id=aa,recent_wait_percent=0,slow=0", "ember_member1:id=cc,recent_wait_percent=40,slow=1")
		}, atRisk, "c:1 is slow: the writes of a:1 wait for it 40% of the time."},
		{func(c surveytest.Cluster) {
			c.Set("a", "ember_replication_ack:async", "ember_member1:id=cc,recent_wait_percent=40,slow=1")
		}, atRisk, "c:1 is slow: it lags behind a:1 40% of the time."},
		{func(c surveytest.Cluster) { c.Set("a", "ember_member1:id=cc,slow=0,throttles=1") }, atRisk, "a:1 slows its writes until c:1"},
		{func(c surveytest.Cluster) { c.Set("a", "ember_member0:id=aa,recent_wait_percent=30,slow=1") }, atRisk, "The disk of a:1 is slow"},
		{func(c surveytest.Cluster) {
			c.Set("a", "cluster_placement_warnings:1", "cluster_placement_warning_0:one host")
		}, atRisk, "Warnings:\n  One host."},
		{func(c surveytest.Cluster) { // the node that is asked first has an old configuration
			c.Set("b", "cluster_config_version:6")
			c["b:1"].Nodes = strings.Replace(surveytest.Nodes, "100-16383", "200-16383", 1)
		}, down, "No shard owns the slots 100-199."},
		{func(c surveytest.Cluster) { // a large cluster
			for i := range screenNodes {
				c["a:1"].Nodes += fmt.Sprintf("e%d e%[1]d:1@2 master,fail - 0 0 1 disconnected\n", i)
			}
		}, degraded, "Shards without a problem: 2."},
	} {
		c := surveytest.New()
		test.change(c)
		if verdict, got := statusOf(t, c, "a:1"); verdict != test.verdict || !strings.Contains(got, test.text) {
			t.Errorf("verdict %d, want %d and %q:\n%s", verdict, test.verdict, test.text, got)
		}
	}
}

// A backup is the last resort, so status names it only if no member that answers has keys.
func TestStatusPrefersAReplicaToABackup(t *testing.T) {
	c := surveytest.New()
	c.Fail("a")
	if _, got := statusOf(t, c, "b:1"); !strings.Contains(got, "TAKEOVER to c:1") || strings.Contains(got, "restore-cluster") {
		t.Errorf("with a replica that has keys:\n%s", got)
	}
	c["c:1"].Info = "run_id:cc\r\ncluster_voter:1\r\ncluster_voters:3\r\n"
	c.Set("b", "redis_mode:standalone")
	if _, got := statusOf(t, c, "b:1"); !strings.Contains(got, "run: embernode restore-cluster BACKUP b:1") {
		t.Errorf("with an empty replica in standalone mode:\n%s", got)
	}
}

// TAKEOVER and restore-cluster need a majority of the voters.
func TestStatusAdvisesRecoverWithoutAMajority(t *testing.T) {
	c := surveytest.New()
	c.Fail("a", "b")
	_, got := statusOf(t, c, "c:1")
	if !strings.Contains(got, "embernode recover") || strings.Contains(got, "TAKEOVER") || strings.Contains(got, "restore-cluster") {
		t.Error(got)
	}
}

func TestStatusSuspectsAPrimaryToWhichAllReplicasLookSlow(t *testing.T) {
	c := surveytest.New()
	for _, a := range c {
		a.Nodes = "aa a:1@2 master - 0 0 1 connected 0-16383\nbb b:1@2 slave aa 0 0 1 connected\ncc c:1@2 slave aa 0 0 1 connected\n"
	}
	c.Set("a", "ember_member1:id=bb,recent_wait_percent=40,slow=1", "ember_member2:id=cc,recent_wait_percent=40,slow=1")
	if _, out := statusOf(t, c, "a:1"); !strings.Contains(out, "All replicas of a:1 look slow") || strings.Contains(out, "c:1 is slow") {
		t.Error(out)
	}
}

func TestStatusDoesNotCountARestoredVoter(t *testing.T) {
	c := surveytest.New()
	c.Fail("c")
	c.Set("b", "cluster_fail_reason:this node is restored from a backup, and waits")
	if _, got := statusOf(t, c, "a:1"); !strings.Contains(got, "Only 1 of 3 voters can vote") ||
		!strings.Contains(got, "embernode recover") {
		t.Error(got)
	}
}

func TestStatusAdvisesTheTimeoutOnlyForAShardThatIsDown(t *testing.T) {
	for ready, advised := range map[string]bool{"0": true, "1": false} {
		c := surveytest.New()
		c.Fail("c")
		c.Set("a", "ember_ready:"+ready)
		if _, got := statusOf(t, c, "a:1"); strings.Contains(got, "longest-log-timeout") != advised {
			t.Error(got)
		}
	}
}

func TestURLAsAddressIsNotQuoted(t *testing.T) {
	c := remote.Contacts{Addresses: []string{"redis://:secret@a:1"}}
	if _, err := c.Given(); err == nil || strings.Contains(err.Error(), "secret") {
		t.Errorf("got the error %v", err)
	}
}

func TestStatusAdvisesNoRecoveryDuringATakeOver(t *testing.T) {
	for _, missing := range [][]string{{"b"}, {"b", "c"}} {
		c := surveytest.New()
		c.Fail(missing...)
		c.Set("a", "ember_ready:0", "ember_not_ready_reason:primary bb does not run")
		for _, a := range c {
			a.Nodes = strings.Replace(a.Nodes, " b:1@2", " unknown.invalid:1@2", 1)
		}
		_, got := statusOf(t, c, "a:1")
		advisesRecovery := strings.Contains(got, "longest-log-timeout") || strings.Contains(got, "embernode re")
		if advisesRecovery || !strings.Contains(got, "does not run") {
			t.Error(got)
		}
	}
}

// An error of the resolver would send the operator looking for a fault in DNS.
func TestStatusDoesNotLookUpAnUnknownHost(t *testing.T) {
	err := survey.Ask(new(remote.Dialer), "unknown.invalid:1", time.Second).Err
	if err == nil || !strings.Contains(err.Error(), "has not recorded its address") {
		t.Errorf("the error is %v", err)
	}
}
