package reshard

import (
	"fmt"
	"testing"

	"pgregory.net/rapid"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/internal/tools/remote"
)

// drawMembers draws nodes with random weights and slots. Some slots may be unassigned.
func drawMembers(t *rapid.T) []*member {
	members := make([]*member, rapid.IntRange(2, 4).Draw(t, "nodes"))
	for i := range members {
		weight := rapid.SampledFrom([]int{0, 1, 500, 1000, 1000, 3000}).Draw(t, "weight")
		members[i] = &member{Member: remote.Member{Address: fmt.Sprint(i)}, weight: weight}
	}
	members[rapid.IntRange(0, len(members)-1).Draw(t, "one with a weight")].weight = 1000
	for first := 0; first < slots.Count; {
		last := min(first+rapid.IntRange(0, 9000).Draw(t, "length"), slots.Count-1)
		if owner := rapid.IntRange(0, len(members)).Draw(t, "owner"); owner < len(members) {
			members[owner].Slots.AddRange(slots.Range{First: slots.Slot(first), Last: slots.Slot(last)})
		}
		first = last + 1
	}
	return members
}

// leaving counts the slots that a plan moves.
func leaving(members []*member, want []int) (count int) {
	for i, m := range members {
		count += max(m.Slots.Len()-want[i], 0)
	}
	return count
}

// Each node gets its share, rounded up or down, and no other rounding moves fewer slots.
func TestBalanceMovesTheFewestSlots(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		members := drawMembers(t)
		total, weights := 0, 0
		for _, m := range members {
			total, weights = total+m.Slots.Len(), weights+m.weight
		}
		want, fewest := balance(members), total
		for choice := range 1 << len(members) {
			other, sum := make([]int, len(members)), 0
			for i, m := range members {
				other[i] = total * m.weight / weights
				if choice>>i&1 == 1 && total*m.weight%weights != 0 {
					other[i]++
				}
				sum += other[i]
			}
			if sum == total {
				fewest = min(fewest, leaving(members, other))
			}
		}
		sum := 0
		for i, m := range members {
			if low := total * m.weight / weights; want[i] < low || want[i] > low+1 || want[i] == low+1 && total*m.weight%weights == 0 {
				t.Fatalf("node %d gets %d slots, its share is %d/%d of %d", i, want[i], m.weight, weights, total)
			}
			sum += want[i]
		}
		if got := leaving(members, want); sum != total || got != fewest {
			t.Fatalf("%v are %d of %d slots, and %d move: %d would do", want, sum, total, got, fewest)
		}
	})
}

// A plan moves slots only from their owners, and leaves each node with the wanted number.
func TestTransfersReachTheTarget(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		members := drawMembers(t)
		members[0].leaving = rapid.Bool().Draw(t, "one leaves")
		want := balance(members)
		if members[0].leaving {
			members[1].weight = max(members[1].weight, 1)
			want = spread(members)
			for i, m := range members[1:] {
				if want[0] != 0 || want[i+1] < m.Slots.Len() {
					t.Fatalf("%v, when node 0 leaves", want)
				}
			}
		}
		most, moved := rapid.IntRange(1, 20000).Draw(t, "most"), 0
		planned := leaving(members, want)
		for _, whole := range transfers(members, want) {
			for _, move := range whole.split(most) {
				if size := move.slots.Len(); size == 0 || size > most || !move.slots.Subtract(move.from.Slots).Empty() {
					t.Fatalf("%v moves from one that has %v, at most %d at once", move.slots, move.from.Slots, most)
				}
				move.from.Slots, move.to.Slots = move.from.Slots.Subtract(move.slots), move.to.Slots.Union(move.slots)
				moved += move.slots.Len()
			}
		}
		for i, m := range members {
			if m.Slots.Len() != want[i] {
				t.Fatalf("node %d ends with %d slots, not %d", i, m.Slots.Len(), want[i])
			}
		}
		if moved != planned {
			t.Fatalf("%d slots move, %d have to", moved, planned)
		}
	})
}

func TestSpreadFillsTheEmptiest(t *testing.T) {
	members := []*member{{weight: 1000, leaving: true}, {weight: 1000}, {weight: 1000}, {weight: 0}}
	members[0].Slots.AddRange(slots.Range{First: 0, Last: 99})
	members[1].Slots.AddRange(slots.Range{First: 100, Last: 149})
	if got := fmt.Sprint(spread(members)); got != "[0 75 75 0]" {
		t.Errorf("%s", got)
	}
}

func TestFindMember(t *testing.T) {
	const text = "aa11 10.0.0.1:7000@17000,host master - 0 1 1 connected 0-5 7 [8->-aa22]\n" +
		"aa22 ::1:7001@17001 master,fail - 0 1 2 connected\n" +
		"bb33 :7002@17002 myself,master - 0 1 3 connected\n" +
		"cc44 10.0.0.4:7003@17003 slave aa11 0 1 1 connected\n"
	members, err := parsePrimaries(text, "localhost:7002")
	if err != nil || len(members) != 3 || members[0].Slots.String() != "0-5 7" || !members[1].Failed {
		t.Fatalf("%v, %v", members, err)
	}
	for name, want := range map[string]string{
		"aa1": "aa11", "AA22": "aa22", "10.0.0.1:7000": "aa11", "[::1]:7001": "aa22", "localhost:7002": "bb33", "b": "bb33",
		"aa": "", "": "", "cc44": "", "10.0.0.1": "",
	} {
		m, err := findMember(members, name)
		if (err == nil) != (want != "") || err == nil && m.ID != want {
			t.Errorf("%q is %v, %v; want %q", name, m, err, want)
		}
	}
	if _, err := parsePrimaries("what", "x"); err == nil {
		t.Error("a malformed CLUSTER NODES reply is accepted")
	}
}
