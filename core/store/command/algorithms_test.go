package command

import (
	"bytes"
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/keyspace"
)

// These tests compare fast algorithms with plain ones, on random data.

func (n *testNode) runf(t *testing.T, format string, args ...any) string {
	t.Helper()
	reply := n.run(fmt.Sprintf(format, args...))
	if strings.HasPrefix(reply, "-") {
		t.Fatalf("%s: %s", fmt.Sprintf(format, args...), reply)
	}
	return reply
}

func (n *testNode) value(key string) keyspace.Value {
	value, _ := n.context.Space.Peek(slots.Of([]byte(key)), []byte(key))
	return value
}

func TestSelectionKeepsTheFirst(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	for range 500 {
		s, all := selection[int]{limit: r.IntN(8), compare: cmp.Compare[int]}, []int{}
		for range r.IntN(60) {
			all = append(all, r.IntN(40))
			s.add(all[len(all)-1])
		}
		slices.Sort(all)
		if want := all[:min(cmp.Or(s.limit, len(all)), len(all))]; !slices.Equal(s.sorted(), want) {
			t.Fatalf("the first %d are %v, want %v", s.limit, s.sorted(), want)
		}
	}
}

// plainGeoSearch computes the exact distance of every member in the area's cells.
func plainGeoSearch(s *geoQuery, set keyspace.Value) (members []string) {
	distances, a := map[string]float64{}, &s.area
	for _, cell := range a.appendCells(nil) {
		from, to := cell.scores()
		for row := range set.Rows(0) {
			p := positionOf(row)
			inside := a.center.distance(p) <= a.radius
			if a.isBox {
				inside = latitudeDistance(p.latitude, a.center.latitude) <= a.height/2 &&
					p.distance(position{a.center.longitude, p.latitude}) <= a.width/2
			}
			if member := string(row.Element().Append(nil)); inside && row.Score() >= from && row.Score() < to {
				members, distances[member] = append(members, member), a.center.distance(p)/s.unit
			}
		}
	}
	slices.SortStableFunc(members, func(x, y string) int {
		if s.descending {
			x, y = y, x
		}
		return cmp.Compare(distances[x], distances[y])
	})
	return members[:min(cmp.Or(int(s.count), len(members)), len(members))]
}

// The members lie on a grid around the centre and the area ends at one of them, so that many
// distances are equal or differ only by rounding.
func TestGeoEstimatesDecideLikeExactDistances(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for range 150 {
		n, pitch := newTestNode(), 1+r.Uint32N(1<<r.IntN(25))
		middle := cell{column: r.Uint32N(1 << cellSteps), row: r.Uint32N(1 << cellSteps), steps: cellSteps}
		for member := range 40 {
			score := middle.neighbour(int(pitch)*(r.IntN(5)-2), int(pitch)*(r.IntN(5)-2)).bits()
			n.runf(t, "ZADD g %d m%d", score, member)
		}
		set := n.value("g")
		center, edge := middle.center(), positionOf(set.Row(r.IntN(set.Count())))
		s := n.context.newGeoQuery()
		*s = geoQuery{unit: 1000, count: r.Int64N(8), ascending: true, descending: r.IntN(2) == 0}
		s.area = area{center: center, radius: center.distance(edge)}
		if r.IntN(2) == 0 {
			width := 2 * edge.distance(position{center.longitude, edge.latitude})
			s.area = area{center: center, isBox: true, width: width, height: 2 * latitudeDistance(edge.latitude, center.latitude)}
		}
		var got []string
		for _, match := range s.find(&n.context, set) {
			got = append(got, string(match.member.Element().Append(nil)))
		}
		if want := plainGeoSearch(s, set); !slices.Equal(got, want) {
			t.Fatalf("%+v finds %v, want %v", s, got, want)
		}
	}
}

func TestShortSeriesRoundLikeWholeOnes(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 3))
	for i := range 4000 {
		x, ratios := pair{high: r.Float64() / float64(int64(2)<<r.IntN(40))}, [][]pair{sineRatios, arcsineRatios}[i%2]
		sum := pair{high: 1}
		for _, ratio := range slices.Backward(ratios) {
			sum = pair{high: 1}.plus(x.times(x).times(ratio).times(sum))
		}
		if got, want := series(x, ratios).high, x.times(sum).high; got != want {
			t.Fatalf("the series of %v is %v, want %v", x, got, want)
		}
	}
}

func TestListSearchInStoredForm(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 5))
	elements := []string{"", "1", "01", "300", "556", "-300", "a1", "b1", "9007199254740993"}
	for _, length := range []int{200, 2000} {
		elements = append(elements, strings.Repeat("a", length), "b"+strings.Repeat("a", length-1))
	}
	for range 20 {
		n, list := newTestNode(), make([]string, 1+r.IntN(1<<r.IntN(10)))
		for i := range list {
			list[i] = elements[r.IntN(len(elements))]
			n.do([]byte("RPUSH"), []byte("l"), []byte(list[i]))
		}
		for _, wanted := range elements {
			among, backward := 1+r.IntN(len(list)), r.IntN(2) == 0
			var want []int
			for i := range among {
				if backward {
					i = len(list) - 1 - i
				}
				if list[i] == wanted {
					want = append(want, i)
				}
			}
			if got := slices.Collect(n.value("l").Indexes([]byte(wanted), backward, among)); !slices.Equal(got, want) {
				t.Fatalf("%.10q among %d, backward %v: %v, want %v", wanted, among, backward, got, want)
			}
		}
	}
}

// fillStream gives a key 300 entries, which are pending in the groups g and h.
func (n *testNode) fillStream(t *testing.T, key string) {
	n.runf(t, "DEL %s", key)
	for i := range 300 {
		n.runf(t, "XADD %s %d-1 f v", key, i+1)
	}
	for _, group := range []string{"g", "h"} {
		n.runf(t, "XGROUP CREATE %s %s 0", key, group)
		n.runf(t, "XREADGROUP GROUP %s c STREAMS %s >", group, key)
	}
}

func TestClaimFindsTheOldest(t *testing.T) {
	const key = "{s}"
	r, n := rand.New(rand.NewPCG(1, 6)), newTestNode()
	c := &n.context
	n.fillStream(t, key)
	for range 3000 {
		c.Wall += r.Int64N(3)
		switch id := 1 + r.IntN(300); r.IntN(10) {
		case 0:
			n.runf(t, "XACK {s} g %d-1", id)
		case 1:
			n.runf(t, "XNACK {s} g FAIL IDS 1 %d-1", id)
		case 2:
			n.runf(t, "XCLAIM {s} g d 0 %d-1 IDLE %d FORCE", id, r.IntN(3000))
		case 3:
			if id%10 == 0 {
				n.runf(t, "XDEL {s} %d-1", 1+r.IntN(300))
			}
		case 4:
			if id%30 == 0 {
				n.fillStream(t, "{s}other")
				n.runf(t, "XCLAIM {s}other g d 0 %d-1 TIME 0", id)
				n.runf(t, "%s", []string{"RENAME {s}other {s}", "COPY {s}other {s} REPLACE"}[r.IntN(2)])
			}
		default:
			n.runf(t, "XREADGROUP GROUP g c COUNT 2 CLAIM %d STREAMS {s} >", r.IntN(1000))
		}
		stream := n.value(key).Stream()
		group, _ := stream.Group([]byte("g"))
		read := streamRead{limit: []int64{0, 1, 1, 2, 3, 20}[r.IntN(6)], minIdle: []int64{0, 100, 2000, 1 << 60}[r.IntN(4)]}
		var want []keyspace.PendingEntry
		idleIn := int64(0)
		for e := range group.Pending(keyspace.StreamID{}) {
			if left := read.minIdle - max(c.Wall-e.Delivered, 0); !c.isIdle(e, read.minIdle) {
				idleIn = min(cmp.Or(idleIn, left), left)
			} else if _, there := stream.Entry(e.ID); there {
				want = append(want, e)
			}
		}
		slices.SortStableFunc(want, func(a, b keyspace.PendingEntry) int { return cmp.Compare(a.Delivered, b.Delivered) })
		want = want[:min(cmp.Or(int(read.limit), len(want)), len(want))]
		got := read.claimable(c, []byte(key), stream, group)
		sameID := func(a, b keyspace.PendingEntry) bool { return a.ID == b.ID }
		if !slices.EqualFunc(got, want, sameID) || len(want) == 0 && read.idleIn != idleIn {
			t.Fatalf("%+v claims %v, want %v and a wait of %d", read, got, want, idleIn)
		}
	}
}

func TestTrimmingSkipsWhatIsPending(t *testing.T) {
	r, n := rand.New(rand.NewPCG(1, 7)), newTestNode()
	for range 40 {
		n.fillStream(t, "s")
		acknowledged, deleted := r.Float64(), r.Float64()
		var entries []string
		free := map[string]bool{}
		for i := range 300 {
			id := strconv.Itoa(i+1) + "-1"
			if r.Float64() < deleted {
				n.runf(t, "XDEL s %s", id)
				continue
			}
			entries, free[id] = append(entries, id), true
			for _, group := range []string{"g", "h"} {
				if r.Float64() < 2*acknowledged {
					n.runf(t, "XACK s %s %s", group, id)
				} else {
					free[id] = false
				}
			}
		}
		length := r.IntN(len(entries) + 1)
		n.runf(t, "XTRIM s MAXLEN %d ACKED", length)
		var got, want []string
		for i, id := range entries {
			if !free[id] || len(want)+len(entries)-i <= length {
				want = append(want, id)
			}
		}
		for entry := range n.value("s").Stream().Entries(keyspace.StreamID{}, keyspace.MaxStreamID, false) {
			got = append(got, entry.ID.String())
		}
		if !slices.Equal(got, want) {
			t.Fatalf("MAXLEN %d leaves %v, want %v", length, got, want)
		}
	}
}

func TestEntrySizeIsThatOfItsElements(t *testing.T) {
	n := newTestNode()
	for i := range 40 { // later entries share their field names
		n.runf(t, "XADD s * 7 %d field x%s", (i-20)*i*i*i*i*i, strings.Repeat("x", i*i))
	}
	for entry := range n.value("s").Stream().Entries(keyspace.StreamID{}, keyspace.MaxStreamID, false) {
		want := 0
		for element := range entry.Elements() {
			want += len(element)
		}
		if entry.Size() != want {
			t.Errorf("%v has the size %d, want %d", entry.ID, entry.Size(), want)
		}
	}
}

func TestRenameDoesNotCopyALongString(t *testing.T) {
	n, text := newTestNode(), strings.Repeat("x", 100_000)
	n.runf(t, "SET {k}a %s EX 100", text)
	before := &n.value("{k}a").Bytes(nil)[0]
	n.runf(t, "RENAME {k}a {k}b")
	if after := n.value("{k}b").Bytes(nil); &after[0] != before || string(after) != text || n.run("TTL {k}b") != ":100\r\n" {
		t.Error("the string was copied or changed")
	}
}

func TestAcknowledgingManyEqualsOneByOne(t *testing.T) {
	r, n := rand.New(rand.NewPCG(1, 8)), newTestNode()
	for range 20 {
		n.fillStream(t, "s")
		ids, share := "", r.Float64()
		for i := range 300 {
			if r.IntN(20) == 0 {
				n.runf(t, "XCLAIM s g d 0 %d-1", i+1)
				n.runf(t, "XCLAIM s h d 0 %d-1", i+1)
			}
			if r.Float64() < share {
				id := fmt.Sprintf(" %d-1", []int{i + 1, 1 + r.IntN(i+1)}[r.IntN(10)/9])
				ids += id
				n.runf(t, "XACK s h %s", id)
			}
		}
		n.runf(t, "XACK s g 999-1 %s", ids)
		for _, query := range []string{"XPENDING s %s", "XPENDING s %s - + 300 c", "XGROUP DELCONSUMER s %s c", "XPENDING s %s - + 300"} {
			if many, single := n.runf(t, query, "g"), n.runf(t, query, "h"); many != single {
				t.Fatalf("%s: %q, want %q", query, many, single)
			}
		}
		if err := n.context.Space.Check(); err != nil {
			t.Fatal(err)
		}
	}
}

func TestQuickSineIsPrecise(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 10))
	for range 2000 {
		x := math.Ldexp(r.Float64()-0.5, -r.IntN(10))
		if got, want := quickSine(x), sine(x); math.Abs(got-want) > 1e-15*math.Abs(want) {
			t.Fatalf("the sine of %v is %v, want %v", x, got, want)
		}
	}
}

func TestBitSearchSkipsOnlyOtherBits(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 12))
	for i := range 4000 {
		text := bytes.Repeat([]byte{byte(i % 2 * 0xff)}, 1+r.IntN(4*sameBytes))
		size := int64(8 * len(text))
		only, a, b := r.Int64N(size), r.Int64N(size), r.Int64N(size)
		text[only/8] ^= 0x80 >> (only % 8)
		part := bitRange{min(a, b), max(a, b)}
		inside := part.first <= only && only <= part.last
		if got, found := part.find(text, i%2 == 0); found != inside || found && got != only {
			t.Fatalf("searching %v for bit %d gives %d, %t", part, only, got, found)
		}
	}
}

func TestExactlyOneAgreesWithCountingBits(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 13))
	for range 100 {
		got, repeated, counts := make([]byte, 30), make([]byte, 30), make([]int, 8*30)
		for range r.IntN(5) {
			source := make([]byte, r.IntN(len(got)+1))
			for bit := range 8 * len(source) {
				set := r.IntN(2)
				source[bit/8] |= byte(set << (bit % 8))
				counts[bit] += set
			}
			addOnce(got, repeated, source)
		}
		for bit, count := range counts {
			if set := got[bit/8]>>(bit%8)&1 == 1; set != (count == 1) {
				t.Fatalf("bit %d is set in %d sources, and %t in the result", bit, count, set)
			}
		}
	}
}
