package reshard

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/internal/tools/remote"
)

// evenShards returns primaries that each have one range of the same length.
func evenShards(count int) (members []*member) {
	for i := range count {
		m := &member{Member: remote.Member{ID: fmt.Sprint("id", i), Address: fmt.Sprint("node:", i)}, weight: weightUnit}
		m.Slots.AddRange(slots.Range{First: slots.Slot(i * slots.Count / count), Last: slots.Slot((i+1)*slots.Count/count - 1)})
		members = append(members, m)
	}
	return members
}

// hotSlots has the extra cost of some slots, as a multiple of the cost of all the others.
type hotSlots map[slots.Slot]float64

// usageOf gives each slot the same size and, unless it is hot, the same cost.
func usageOf(hot hotSlots) *usage {
	u := &usage{}
	for slot := range slots.Slot(slots.Count) {
		u.cost[slot], u.size[slot] = 1+hot[slot]*slots.Count, 100
	}
	return u
}

// summarize returns the slots that a layout moves, and the ranges that it has.
func summarize(l *layout) (moved, ranges int) {
	for _, move := range l.transfers() {
		moved += move.slots.Len()
	}
	for _, shard := range l.shards {
		ranges += len(shard.slots.Ranges())
	}
	return moved, ranges
}

// Under Zipf's law, the busiest shard ends within a tenth of its share unless one slot exceeds that.
// Every slot keeps one owner, and a second run moves nothing.
func TestLevelBalancesSkewedLoads(t *testing.T) {
	for seed := range uint64(10) {
		r := random.New(seed)
		members, u, exponent := evenShards(2+r.IntN(20)), usageOf(nil), 0.6+float64(r.IntN(7))/10
		members[0].weight *= 1 + r.IntN(2)
		u.cost = [slots.Count]float64{}
		for rank := range 30 << r.IntN(10) {
			u.cost[r.IntN(slots.Count)] += math.Pow(float64(1+rank), -exponent)
		}
		l := newLayout(members, u, &memoryMap{})
		l.level()
		unavoidable := l.shards[1].excess(slices.Max(u.cost[:]))
		moved, ranges := summarize(l)
		if l.worstExcess() > max(promised, unavoidable+aimed) || ranges > 8*len(members) {
			t.Errorf("seed %d: an excess of %.2f, with %d moved slots and %d ranges", seed, l.worstExcess(), moved, ranges)
		}
		for _, move := range l.transfers() {
			move.from.Slots, move.to.Slots = move.from.Slots.Subtract(move.slots), move.to.Slots.Union(move.slots)
		}
		for i, m := range members {
			if m.Slots != l.shards[i].slots || m.Slots.Empty() {
				t.Fatalf("seed %d: the transfers leave %s with %s", seed, m, remote.Brief(m.Slots))
			}
		}
		again := newLayout(members, u, &memoryMap{})
		if again.level(); again.improvesOn(newLayout(members, u, &memoryMap{})) {
			t.Errorf("seed %d: a second run moves slots", seed)
		}
	}
}

func TestLevelMovesLittleAndKeepsRangesWhole(t *testing.T) {
	warmFirstHalf := usageOf(nil)
	for slot := range slots.Count / 2 {
		warmFirstHalf.cost[slot] = 2
	}
	withIsland := evenShards(2)
	withIsland[0].Slots.AddRange(slots.Range{First: 10000, Last: 11999})
	withIsland[1].Slots = slots.All().Subtract(withIsland[0].Slots)
	for name, test := range map[string]struct {
		members       []*member
		usage         *usage
		moved, ranges int
	}{
		"the boundary shifts":             {evenShards(2), warmFirstHalf, 2048, 2},
		"a whole range goes":              {withIsland, usageOf(nil), 2000, 2},
		"a hot slot takes the edge along": {evenShards(2), usageOf(hotSlots{100: 0.2, 5000: 0.2}), 101, 3},
		"hot slots trade places":          {evenShards(2), usageOf(hotSlots{100: 60, 200: 60, 9000: 40, 9100: 40}), 2, 6},
		"cold slots make room":            {evenShards(2), usageOf(hotSlots{100: 0.4, 5000: 0.6}), 1 + 1639, 4},
		"a balanced cluster stays":        {evenShards(3), usageOf(nil), 0, 3},
	} {
		l := newLayout(test.members, test.usage, &memoryMap{})
		l.level()
		if moved, ranges := summarize(l); moved > test.moved || ranges > test.ranges || l.worstExcess() > aimed {
			t.Errorf("%s: %d slots move, to %d ranges and an excess of %.3f", name, moved, ranges, l.worstExcess())
		}
	}
}

func TestPlanNamesASlotThatIsTooHot(t *testing.T) {
	var out strings.Builder
	r := &metricRebalance{metric: findMetric("traffic"), out: &out}
	members, memory := evenShards(3), &memoryMap{}
	for _, m := range members {
		m.memory = shardMemory{used: 30 << 20, limit: 100 << 20}
		memory.divide(m, nil)
	}
	r.planFrom(members, usageOf(hotSlots{0: 1}), memory)
	const want = `5460 slots to move.

node    id   slots now  slots after  traffic now  traffic after
node:0  id0  5461       1            66.7%        50.0%
node:1  id1  5461       10921        16.7%        33.3%
node:2  id2  5462       5462         16.7%        16.7%

id   memory now  memory after  maxmemory
id0  30.00M      5.62K         100.00M
id1  30.00M      59.99M        100.00M
id2  30.00M      30.00M        100.00M

The busiest shard is 100% above its share now, and 50% afterwards.
Slot 0 is too hot to balance: it has 50.0% of the traffic, and a shard's share is 33.3%.
  To find its keys: HOTKEYS START METRICS 2 CPU NET SLOTS 1 0
`
	if out.String() != want {
		t.Errorf("got:\n%s", &out)
	}
}

// After its last round, the command must not blame slots that another round could balance.
func TestChangingLoadNamesNoSlot(t *testing.T) {
	var out strings.Builder
	r := &metricRebalance{metric: findMetric("traffic"), out: &out, rounds: maxRounds}
	plan := r.planFrom(evenShards(2), usageOf(hotSlots{1: 0.3, 2: 0.3}), &memoryMap{})
	if plan != nil || strings.Contains(out.String(), "too hot") || !strings.Contains(out.String(), "keeps changing") {
		t.Errorf("%d migrations after:\n%s", len(plan), &out)
	}
}

func TestIdleClusterIsLeftAlone(t *testing.T) {
	var out strings.Builder
	r, u := &metricRebalance{metric: findMetric("load"), out: &out}, &usage{}
	u.cost[1], u.cost[2] = 50, 50
	if plan := r.planFrom(evenShards(2), u, &memoryMap{}); plan != nil || !strings.Contains(out.String(), "too little load") {
		t.Errorf("%d migrations after:\n%s", len(plan), &out)
	}
}
