package command

import (
	"math/rand/v2"
	"slices"
	"testing"
)

// The vertices are members, so that some members lie exactly on the bounding box.
func TestPolygonSearchSkipsOnlyWhatIsOutside(t *testing.T) {
	r := rand.New(rand.NewPCG(2, 4))
	for range 100 {
		n, side := newTestNode(), 4<<r.IntN(23)
		corner := cell{column: r.Uint32N(1 << cellSteps), row: r.Uint32N(1 << cellSteps), steps: cellSteps}
		for member := range 1 + r.IntN(400) {
			n.runf(t, "ZADD g %d %d", corner.neighbour(r.IntN(side), r.IntN(side)).bits(), member)
		}
		set, s := n.value("g"), n.context.newGeoQuery()
		for range 3 + r.IntN(3) {
			s.area.polygon = append(s.area.polygon, positionOf(set.Row(r.IntN(set.Count()))))
		}
		var got, want []string
		for _, match := range s.find(&n.context, set) {
			got = append(got, string(match.member.Element().Append(nil)))
		}
		for _, c := range s.area.appendCells(nil) {
			from, to := c.scores()
			for row := range set.Rows(0) {
				if row.Score() >= from && row.Score() < to && s.area.polygon.contains(positionOf(row)) {
					want = append(want, string(row.Element().Append(nil)))
				}
			}
		}
		if !slices.Equal(got, want) {
			t.Fatalf("%v contains %v, want %v", s.area.polygon, got, want)
		}
	}
}
