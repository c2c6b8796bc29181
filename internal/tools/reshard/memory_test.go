package reshard

import (
	"slices"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/slots"
)

// randomMemory gives the slots sizes of up to 1 MiB, a few much larger ones, and the members limits
// that they fill by 50 to 100%, or none.
func randomMemory(r *random.Stream, members []*member) *memoryMap {
	memory := &memoryMap{}
	for slot := range memory.bytes {
		memory.bytes[slot] = float64(r.IntN(1 << 20))
	}
	for range r.IntN(5) {
		memory.bytes[r.IntN(slots.Count)] = 1 << 28
	}
	for _, m := range members {
		m.memory = shardMemory{used: memory.bytesOf(m.Slots), limitedBy: m}
		if r.IntN(6) > 0 {
			m.memory.limit = m.memory.used * 100 / float64(50+r.IntN(51))
		}
	}
	return memory
}

func expectRoom(t *testing.T, seed uint64, memory *memoryMap, plan []transfer) {
	t.Helper()
	arriving := map[*member]float64{}
	for _, move := range plan {
		arriving[move.to] += memory.bytesOf(move.slots)
		if shard := &move.to.memory; shard.limit > 0 && shard.used+arriving[move.to] > max(usableShare*shard.limit, shard.used) {
			t.Errorf("seed %d: %s gets %.0f bytes, with %+v", seed, move.to, arriving[move.to], *shard)
		}
	}
}

func TestPlansByCountStayWithinMemory(t *testing.T) {
	limited, evicting := 0, 0
	for seed := range uint64(60) {
		r := random.New(seed)
		members := evenShards(2 + r.IntN(6))
		memory := randomMemory(r, members)
		members[0].weight *= 1 + r.IntN(4)
		leaver := members[1+r.IntN(len(members)-1)]
		want := balance(members)
		if leaver.leaving = r.IntN(2) == 0; leaver.leaving {
			want = spread(members)
		}
		full, homeless := memory.fit(members, want)
		total := 0
		for _, count := range want {
			total += count
		}
		if total != slots.Count || (leaver.leaving && homeless == 0 && want[slices.Index(members, leaver)] > 0) {
			t.Fatalf("seed %d: the nodes get %v slots", seed, want)
		}
		if homeless > 0 {
			evicting++
			if !leaver.leaving || len(full) != len(members)-1 {
				t.Errorf("seed %d: %d slots fit nowhere, but only %v are full", seed, homeless, full)
			}
			continue
		}
		limited += min(len(full), 1)
		expectRoom(t, seed, memory, transfers(members, want))
	}
	if limited == 0 || evicting == 0 {
		t.Errorf("memory has limited %d plans, and %d do not fit", limited, evicting)
	}
}

func TestPlansByMetricStayWithinMemory(t *testing.T) {
	limited := 0
	for seed := range uint64(20) {
		r := random.New(seed)
		members, hot := evenShards(2+r.IntN(6)), hotSlots{}
		for range 1 + r.IntN(6) {
			hot[slots.Slot(r.IntN(slots.Count/2))] = 0.1 * float64(1+r.IntN(5))
		}
		l := newLayout(members, usageOf(hot), randomMemory(r, members))
		l.level()
		limited += min(len(l.fullShards()), 1)
		expectRoom(t, seed, l.memory, l.transfers())
	}
	if limited == 0 {
		t.Error("memory has limited no plan")
	}
}

// One slot has 40% of the traffic, and the shards are 80% full.
func TestPlanSaysWhatMemoryKeepsItFromBalancing(t *testing.T) {
	for evicts, want := range map[bool]string{
		false: "node:1 gets less than its share, to stay below 95% of the maxmemory of node:1",
		true:  "node:1 will exceed its maxmemory by about",
	} {
		members, memory := evenShards(3), &memoryMap{evicts: evicts}
		for _, m := range members {
			m.memory = shardMemory{used: 80 << 20, limit: 100 << 20, limitedBy: m}
			memory.divide(m, nil)
		}
		var out strings.Builder
		r := &metricRebalance{metric: findMetric("traffic"), out: &out}
		if plan := r.planFrom(members, usageOf(hotSlots{0: 0.67}), memory); plan == nil || !strings.Contains(out.String(), want) {
			t.Errorf("the report lacks %q:\n%s", want, &out)
		}
	}
}
