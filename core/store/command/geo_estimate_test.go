package command

import (
	"math"
	"math/rand/v2"
	"strconv"
	"testing"

	"github.com/ember-cluster/ember/core/random"
)

func TestRoundedDistancesHaveTheDigitsOfExactOnes(t *testing.T) {
	source := random.New(1)
	within := func(limit float64) float64 { return (float64(source.Uint64()>>11)/(1<<52) - 1) * limit }
	format := func(distance float64) string { return strconv.FormatFloat(distance, 'f', 4, 64) }
	const pairs = 20_000
	decided := 0
	for i := range pairs {
		// The points are from a few centimetres to half the globe apart.
		spread := math.Ldexp(360, -(i % 30))
		p := position{within(maxLongitude), within(maxLatitude)}
		q := position{
			longitude: math.Remainder(p.longitude+within(spread), 2*maxLongitude),
			latitude:  math.Remainder(p.latitude+within(spread), 2*maxLatitude),
		}
		unit := [...]float64{1, 1000, 0.3048, 1609.34}[source.IntN(4)]
		if rounded, ok := roundedDistance(p, q, unit); ok {
			decided++
			if got, want := format(rounded), format(p.distance(q)/unit); got != want {
				t.Fatalf("%v and %v are %s apart in units of %v m, want %s", p, q, got, unit, want)
			}
		}
	}
	if decided < pairs*9/10 {
		t.Errorf("the estimate decides only %d of %d distances", decided, pairs)
	}
}

func TestADistanceBetweenTwoRoundingsIsNotEstimated(t *testing.T) {
	p, q := position{10, 50}, position{11, 51}
	unit := p.distance(q) / 1.00005
	if rounded, ok := roundedDistance(p, q, unit); ok {
		t.Errorf("a distance of 1.00005 is rounded to %v", rounded)
	}
}

// Every other box ends at the edge of a cell, where only the exact width can decide.
func TestEstimatedWidthEndsInTheExactCell(t *testing.T) {
	r, estimated := rand.New(rand.NewPCG(2, 5)), 0
	for i := range 4000 {
		width, latitude, longitude := r.Float64()*1e6, r.Float64()*170-85, r.Float64()*100-50
		exact := degrees(width / earthRadius / cosineAnywhere(radians(latitude)))
		if i%2 == 0 {
			longitude = -exact
		}
		aside, ok := estimateAside(longitude, width, latitude)
		if !ok {
			continue
		}
		estimated++
		end := func(aside float64) cell { return cellAt(position{longitude + aside, 0}, cellSteps, maxLatitude) }
		if i%2 == 0 || end(aside) != end(exact) || end(-aside) != end(-exact) {
			t.Fatalf("%v m from %v, %v are estimated as %v degrees, and are %v", width, longitude, latitude, aside, exact)
		}
	}
	if estimated < 1900 {
		t.Errorf("only %d widths were estimated", estimated)
	}
}
