package simfile

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/internal/testing/longtest"
	"github.com/ember-cluster/ember/sim"
)

// Each file states what must happen in its expectations.
func TestSituations(t *testing.T) {
	longtest.Costly(t)
	const (
		repaired = "nodes 3 cluster-shards=1 cluster-replicas=2\n"
		few      = "clients 2 rate=20/s keys=20 "
	)
	for name, file := range map[string]string{
		"three disks are replaced in turn": repaired + few + `
			6s wipe all for=1s one-by-one=10s
			expect outage<2s lost=0 failed=0`,
		"a role names its shard after the first primary is wiped": repaired + few + `
			6s wipe primary for=5s
			9s pause primary for=500ms
			duration 12s
			expect downtime>2s`,
		"a client needs one timeout": "nodes 3\nnetwork crash=silent\n" + few + `
			6s crash primary for=6s
			duration 12s
			expect outage<2s client-outage>2900ms slowest<3500ms failed=0`,
		"one without a timeout waits until the machine is back": "nodes 3\nnetwork crash=silent\n" + few + `timeout=15m
			6s crash primary for=15s
			duration 22s
			expect outage<2s client-outage>15s`,
		"a timeout is shorter than a round trip": "nodes 1\nnetwork latency=5ms\n" + few + `timeout=1ms retry=0x
			duration 6s
			expect failed>99% outage=0s`,
		"a node that has shut down is started early": "nodes 1\n" + few + `
			6s shutdown node-1 for=3s
			7s restart node-1
			duration 10s
			expect outage<1500ms`,
		"a reset spares a client the timeout": "nodes 3\nnetwork crash=reset\n" + few + `
			6s crash primary for=6s
			duration 12s
			expect client-outage<2s failed=0`,
		"a client reloads every 10 s": "nodes 3\n" + few + `reload=10s retry=3x
			6s kill primary
			duration 18s
			expect outage<2s client-outage>8500ms client-outage<9500ms`,
		"one client is cut off": "nodes 3\n" + few + `
			6s partition client-1 for=3s
			duration 12s
			expect outage=0s client-outage>2900ms`,
		"one is cut off to the end, which is no outage of the shard": "nodes 3\n" + few + `
			6s partition client-1
			duration 9s
			expect outage=0s`,
		"the only node shuts down for 3 s": "nodes 1\n" + few + `
			6s shutdown node-1 for=3s
			duration 12s
			expect outage>2900ms outage<3200ms lost=0`,
		"a primary with replicas loads its data": "nodes 3\ndata 1GB load=100MB/s\n" + few + `
			6s kill primary for=1s
			duration 10s
			expect outage<3s transfer>10s transfer<10500ms`,
		"one without loads its share": "nodes 2 replicas=0\ndata 1GB load=100MB/s\n" + few + `
			6s kill primary for=1s
			duration 10s
			expect outage>6100ms outage<6400ms`,
		"writes wait for a full sync": "nodes 3 cluster-shards=1 cluster-replicas=1 min-in-sync=2\ndata 1GB sync=100MB/s\n" + few + `
			6s wipe replica for=1s
			duration 10s
			expect transfer>10s transfer<10500ms outage>11s outage<20s lost=0`,
		"a slow link limits it": repaired + "data 100MB\nnetwork bandwidth=10MB/s\n" + few + `
			6s wipe replica for=1s
			expect outage<2s transfer>=10s transfer<10500ms`,
		"writes outrun it": repaired + `data 1GB sync=100kB/s
			clients 1 rate=20/s writes=100% value=8kB keys=5
			6s wipe replica for=1s
			duration 20s
			expect outage<2s transfer>24h`,
		"a quarter of the slots migrates": "nodes 2 replicas=0\ndata 1GB migration=64MB/s\n" + few + `
			6s migrate slots=0-4095 to=primary-2
			duration 8s
			expect outage=0s slots-moved=4096 transfer>=4s transfer<4200ms redirects=0`,
	} {
		if r := run(t, file); r.Verdict != sim.OK {
			t.Errorf("%s: %s, with the transfers %v", name, r.Detail, r.Transfers)
		}
	}
}

func TestSituationsWithoutAnAnswer(t *testing.T) {
	longtest.Costly(t)
	for file, want := range map[string]string{
		"nodes 3 replicas=1 min-in-sync=2\nclients 1 rate=5/s retry=0x\n6s wipe replica for=1s": "unknown: unfinished outage",
		"nodes 2\nclients 1 rate=5/s retry=0x\n6s wipe leader for=1s":                           "unknown: unfinished outage",
		`nodes 3 cluster-shards=1 cluster-replicas=1
			data 10MB sync=1MB/s
			clients 1 rate=20/s writes=100% value=64kB keys=5
			6s wipe replica for=1s
			expect median<10ms`: "unknown: slowed writes",
		"nodes 3\nclients 1 rate=5/s reload=30s\n6s kill primary\nexpect client-outage<15s":            "unknown: unfinished outage",
		"nodes 3\nclients 2 rate=5/s\n6s partition client-1\nexpect failed=0":                          "unknown: unfinished outage",
		"nodes 1\ndata 1GB\nclients 1 rate=5/s retry=1x\n6s kill all for=1s\nexpect client-outage<20s": "unknown: unfinished outage",
		"nodes 1\nclients 1 rate=1/s\n6s point all name=smal-page amount=100% for=1s":                  "unknown: unplayed",
		"nodes 3\nclients 1 rate=20/s retry=0x\n6s pause primary for=5s\nexpect slowest<2900ms":        "violation: expect slowest<2900ms",
	} {
		if r := run(t, file); r.Signature() != want {
			t.Errorf("%q: got %q, want %q: %s", file, r.Signature(), want, r.Detail)
		}
	}
}

func TestAnOutageWithoutAnEndMeetsNoLimit(t *testing.T) {
	r := run(t, "nodes 3\nclients 1 rate=5/s retry=0x\n6s wipe all for=1s\nexpect outage<1m")
	if len(r.Expectations) != 1 || !strings.Contains(r.Expectations[0], "is undecided") {
		t.Errorf("the expectations are %q", r.Expectations)
	}
	if got := fmt.Sprint(r.Service.Outages); !strings.Contains(got, "for at least") {
		t.Errorf("the outages are %s", got)
	}
}

func TestSkewedKeys(t *testing.T) {
	_, plan := draw(t, mustParse(t, "a.sim", "nodes 1\nclients 1 writes=0% skew=90% hot-keys=2 until=10s"), 1)
	isCold := func(in sim.Input) bool { return in.Args[1] != "k1.0" && in.Args[1] != "k1.1" }
	if hot := len(slices.DeleteFunc(plan.Inputs, isCold)); hot < 870 || hot > 930 {
		t.Errorf("%d of 1000 requests are for the hot keys", hot)
	}
}

func TestTheReportNamesTheZones(t *testing.T) {
	r := run(t, "nodes 3 zones=east,west\nclients 1 rate=1/s zone=west\n6s wipe node-2 for=1s\nduration 8s\nexpect lost=0")
	meta, err := r.ViewMeta()
	if err != nil || meta.Labels["node-3"] != "east" || meta.Labels["client-1"] != "west" {
		t.Errorf("the lanes have the labels %v: %v", meta.Labels, err)
	}
	if got := strings.Join(r.Voters, ", "); got != "node-1 (east), node-2 (west), node-3 (east)" {
		t.Errorf("the voters are %s", got)
	}
	if !slices.Equal(r.Expectations, []string{"lost=0 holds, with 0"}) {
		t.Errorf("the expectations are %q", r.Expectations)
	}
}

func TestAClientOfASavedRunSendsNoWriteTwice(t *testing.T) {
	r := run(t, savedHeader+"set run chaos=10s\n2s pause hosts=node-1 for=5s\n3s input client-1 SET k v")
	if op := r.History.Operations[0]; r.Service.Failed != 1 || op.Return != 6*time.Second {
		t.Errorf("%d requests have failed, and the first has ended at %v", r.Service.Failed, op.Return)
	}
}
