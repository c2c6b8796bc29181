package scenarios_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/internal/testing/longtest"
	"github.com/ember-cluster/ember/sim/cluster"
	"github.com/ember-cluster/ember/sim/scenarios"
	"github.com/ember-cluster/ember/sim/view"
)

// The lane of slots, the outages of the report and the latencies of the writes are three records
// of the same service.
func TestOutagesAgreeWithLanesAndLatencies(t *testing.T) {
	var gaps, waits int
	for _, name := range []string{"failover", "power-loss", "reshard-failover"} {
		scenario, err := scenarios.Find(name)
		if err != nil {
			t.Fatal(err)
		}
		for seed := range longtest.Pick[uint64](2, 12) {
			t.Run(fmt.Sprint(name, "/", seed), func(t *testing.T) {
				recorder := view.NewRecorder()
				options := scenarios.Options{Seed: seed, Duration: 20 * time.Second, Watch: cluster.Watch{Observe: recorder.Observe}}
				outcome, err := scenario.Run(options)
				if err != nil {
					t.Fatal(err)
				}
				chunk := recorder.Take()
				for i, first := range firstRanges(&chunk, outcome.Result) {
					shard := fmt.Sprint("shard ", i+1)
					isElsewhere := func(o cluster.Outage) bool { return o.Shard != shard }
					outages := slices.DeleteFunc(slices.Clone(outcome.Service.Outages), isElsewhere)
					gaps += checkLane(t, &chunk, first[0]+1, outages, tooShort(outcome.Result))
					if outcome.Changes.Migrations == 0 {
						waits += checkWrites(t, outcome.Result, first, outages)
					}
				}
			})
		}
	}
	if gaps < 10 || waits < 10 {
		t.Errorf("the runs have only %d gaps in their lanes, and %d writes during an outage", gaps, waits)
	}
}

// firstRanges returns the first range of slots that each of the initial primaries has served.
func firstRanges(chunk *view.Chunk, r *cluster.Result) (ranges [][]int) {
	for host, node := range r.Cluster.Config.Nodes {
		for _, share := range chunk.Shares {
			if node.Share > 0 && share.Host == host && len(share.Ranges) > 0 {
				ranges = append(ranges, share.Ranges[:2])
				break
			}
		}
	}
	return ranges
}

// tooShort returns the least length of an outage, and the time of a commit more.
func tooShort(r *cluster.Result) time.Duration {
	var slowest time.Duration
	for _, node := range r.Cluster.Config.Nodes {
		slowest = max(slowest, node.DiskLatency)
	}
	network := r.Cluster.Config.Network
	return 100*time.Millisecond + 2*(2*network.Latency+6*network.Jitter+4*slowest)
}

// checkLane demands an outage for each long gap in the lane of a slot, and counts those gaps.
func checkLane(t *testing.T, chunk *view.Chunk, slot int, outages []cluster.Outage, short time.Duration) (gaps int) {
	holders := map[int]bool{}
	var since time.Duration
	for _, share := range chunk.Shares {
		wasServed := len(holders) > 0
		delete(holders, share.Host)
		for r := range slices.Chunk(share.Ranges, 2) {
			if r[0] <= slot && slot <= r[1] {
				holders[share.Host] = true
			}
		}
		now := time.Duration(share.Time)
		switch isServed := len(holders) > 0; {
		case wasServed && !isServed:
			since = now
		case isServed && !wasServed && since > 0 && now-since > short:
			gaps++
			// A write that commits divides an outage, and one of the parts may be too short.
			uncovered := now - since
			for _, o := range outages {
				uncovered -= max(min(now, o.Start+o.Length)-max(since, o.Start), 0)
			}
			if uncovered > short {
				t.Errorf("no node serves slot %d from %v to %v, but the outages are %v", slot, since, now, outages)
			}
		}
	}
	return gaps
}

// checkWrites demands that a write that is sent during an outage is not acknowledged before its end.
// It counts those writes.
func checkWrites(t *testing.T, r *cluster.Result, served []int, outages []cluster.Outage) (waits int) {
	for _, op := range r.History.Operations {
		if op.Outcome != cluster.Answered || len(op.Args) != 3 || op.Args[0] != "SET" || op.Reply.Text != "OK" {
			continue
		}
		if slot := int(slots.Of([]byte(op.Args[1]))); slot < served[0] || served[1] < slot {
			continue
		}
		for _, o := range outages {
			if end := o.Start + o.Length; o.Start < op.Call && op.Call < end {
				waits++
				if op.Return < end {
					t.Errorf("%q is sent at %v and acknowledged at %v, although %v", op.Args, op.Call, op.Return, o)
				}
			}
		}
	}
	return waits
}
