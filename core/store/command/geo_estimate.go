package command

import "math"

// An exact distance takes about a hundred times as long as one from package math. A search
// therefore compares estimates, and computes exact distances only if two estimates are too close to
// decide. The estimates differ between machines in their last bits, but the decisions do not.

// estimate is about the haversine of the angle between two points, which grows with their distance.
//
// float: see above
type estimate float64

// compare compares two estimates. It returns 0 if their errors could change the order. The margins
// are thousands of times as large as those errors.
//
// float: see above
func (e estimate) compare(other estimate) int {
	const relative, absolute = 1e-11, 1e-28
	switch margin := (e+other)*relative + absolute; {
	case e-other > margin:
		return 1
	case other-e > margin:
		return -1
	}
	return 0
}

// quickSine is as precise as math.Sin, and faster for the small angles of a search.
//
// float: see above
func quickSine(x float64) float64 {
	square := x * x
	if square > 1.0/1024 {
		return math.Sin(x)
	}
	return x + x*square*(-1.0/6+square*(1.0/120-square*(1.0/5040)))
}

// haversine returns the haversine of an angle.
//
// float: see above
func haversine(angle float64) estimate {
	half := quickSine(angle / 2)
	return estimate(half * half)
}

// roundedDistance returns the distance between two points in a unit, rounded to four decimals. It
// returns false if the error of the estimate could change that result.
//
// float: see above
func roundedDistance(p, q position, unit float64) (distance float64, ok bool) {
	const (
		scale = 1e4
		// margin is hundreds of times as large as the relative error.
		margin = 1e-12
		// The arcsine magnifies errors without bound as the points become antipodes.
		farthest = 0.99
	)
	shrink := estimate(math.Cos(radians(p.latitude)) * math.Cos(radians(q.latitude)))
	e := haversine(radians(q.latitude)-radians(p.latitude)) + shrink*haversine(radians(q.longitude)-radians(p.longitude))
	if e > farthest {
		return 0, false
	}
	scaled := 2 * earthRadius * math.Asin(math.Sqrt(float64(e))) / unit * scale
	rounded := math.Round(scaled)
	return rounded / scale, math.Abs(scaled-rounded) < 0.5-scaled*margin
}

// estimateAside returns the degrees of longitude that a width spans at a latitude. It returns false
// if its error could carry a point that is so far from longitude across the edge of a cell.
//
// float: see above
func estimateAside(longitude, width, latitude float64) (aside float64, ok bool) {
	const (
		cellsPerDegree = 1 << cellSteps / (2.0 * maxLongitude)
		// margin is in cells, and thousands of times as large as the error.
		margin = 1e-3
	)
	aside = degrees(width / earthRadius / math.Cos(radians(latitude)))
	nearEdge := func(at float64) bool {
		column := at * cellsPerDegree
		return math.Abs(column-math.Round(column)) < margin
	}
	precise := math.Abs(latitude) < maxLatitude && aside < maxLongitude
	return aside, precise && !nearEdge(longitude-aside) && !nearEdge(longitude+aside)
}

// gauge decides which points are in an area.
//
// float: see above
type gauge struct {
	*area
	// reach is the radius of a circle, or half the width of a box. limit is its estimate.
	reach float64
	limit estimate
	// shrink and rise are the cosine and the sine of the centre's latitude.
	shrink, rise estimate
}

// float: see above
func newGauge(a *area) gauge {
	rise, shrink := math.Sincos(radians(a.center.latitude))
	g := gauge{area: a, reach: a.radius, shrink: estimate(shrink), rise: estimate(rise)}
	if a.isBox {
		g.reach = a.width / 2
	}
	g.limit = haversine(min(g.reach/earthRadius, math.Pi))
	return g
}

// measure reports whether p is inside the area and, if so, estimates its distance from the centre.
//
// float: see above
func (g *gauge) measure(p position) (distance estimate, inside bool) {
	if g.polygon != nil && !g.polygon.contains(p) || g.isBox && latitudeDistance(p.latitude, g.center.latitude) > g.height/2 {
		return 0, false
	}
	north := radians(p.latitude) - radians(g.center.latitude)
	along := haversine(north)
	isCircle := g.polygon == nil && !g.isBox
	if isCircle && along.compare(g.limit) > 0 {
		return 0, false
	}
	shrink := g.shrink*(1-2*along) - g.rise*estimate(quickSine(north)) // the cosine of p's latitude
	across := shrink * haversine(radians(p.longitude)-radians(g.center.longitude))
	distance = along + g.shrink*across
	switch {
	case isCircle:
		return distance, g.reaches(distance, g.center, p)
	case g.isBox:
		return distance, g.reaches(shrink*across, p, position{g.center.longitude, p.latitude})
	}
	return distance, true
}

// reaches reports whether the distance between two points is at most g.reach.
//
// float: see above
func (g *gauge) reaches(distance estimate, from, to position) bool {
	if order := distance.compare(g.limit); order != 0 {
		return order < 0
	}
	return from.distance(to) <= g.reach
}
