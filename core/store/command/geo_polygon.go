package command

import (
	"math"

	"github.com/ember-cluster/ember/core/store/keyspace"
)

const (
	errVertexCount Error = "ERR invalid number of vertices"
	errFewVertices Error = "ERR GEOSEARCH BYPOLYGON must have at least 3 vertices"
)

// polygon is a shape whose edges are straight in the plane of longitude and latitude.
type polygon []position

// polygon parses the vertices of BYPOLYGON and returns how many arguments they take, or writes an
// error reply.
func (c *Context) polygon(s *geoQuery, args [][]byte) (taken int, ok bool) {
	count, ok := keyspace.ParseInteger(args[0])
	switch {
	case !ok:
		c.fail(errVertexCount)
		return 0, false
	case count < 3 || count > int64(len(args)-1)/2:
		c.fail(errFewVertices)
		return 0, false
	}
	s.area.polygon = make(polygon, count)
	for i := range s.area.polygon {
		if s.area.polygon[i], ok = c.position(args[1+2*i:]); !ok {
			return 0, false
		}
	}
	return 1 + 2*int(count), true
}

// contains reports whether a ray from p crosses an odd number of edges.
//
// float: see position.distance
func (g polygon) contains(p position) (inside bool) {
	from := g[len(g)-1]
	for _, to := range g {
		if (to.latitude > p.latitude) != (from.latitude > p.latitude) {
			rise := float64(float64(from.longitude-to.longitude) * float64(p.latitude-to.latitude))
			inside = inside != (p.longitude < float64(rise/float64(from.latitude-to.latitude))+to.longitude)
		}
		from = to
	}
	return inside
}

// center returns the point from which distances are measured: the mean of the vertices in space,
// projected onto the sphere.
//
// float: see position.distance
func (g polygon) center() position {
	var x, y, z float64
	for _, p := range g {
		longitude, latitude := radians(p.longitude), radians(p.latitude)
		shrink := cosineAnywhere(latitude)
		x += float64(shrink * cosineAnywhere(longitude))
		y += float64(shrink * sineAnywhere(longitude))
		z += sineAnywhere(latitude)
	}
	return position{degrees(angleOf(x, y)), degrees(angleOf(hypotenuse(x, y), z))}
}

// float: see position.distance
func sineAnywhere(x float64) float64 { return cosineAnywhere(float64(x - halfPi.high)) }

// float: see position.distance
func hypotenuse(x, y float64) float64 { return math.Sqrt(float64(x*x) + float64(y*y)) }

// angleOf returns the angle of the vector (x, y), between -π and π.
//
// float: see position.distance
func angleOf(x, y float64) float64 {
	length := hypotenuse(x, y)
	if length == 0 {
		return 0
	}
	// The arcsine is ill-conditioned near 1, so it gets the smaller side.
	angle := arcsine(min(math.Abs(x), math.Abs(y)) / length)
	if math.Abs(y) > math.Abs(x) {
		angle = float64(halfPi.high - angle)
	}
	if x < 0 {
		angle = float64(float64(2*halfPi.high) - angle)
	}
	return math.Copysign(angle, y)
}

// corners returns the corners of the polygon's bounding box.
//
// float: see position.distance
func (g polygon) corners() (southWest, northEast position) {
	southWest, northEast = g[0], g[0]
	for _, p := range g {
		southWest = position{min(southWest.longitude, p.longitude), min(southWest.latitude, p.latitude)}
		northEast = position{max(northEast.longitude, p.longitude), max(northEast.latitude, p.latitude)}
	}
	return southWest, northEast
}

// cellBox is a rectangle of the smallest cells. It includes its corners.
type cellBox struct{ southWest, northEast cell }

// box returns the cells whose centres may be in the polygon. The centres of all others are half a
// cell away, which is far more than any rounding error.
func (g polygon) box() cellBox {
	southWest, northEast := g.corners()
	return cellBox{cellAt(southWest, cellSteps, maxLatitude), cellAt(northEast, cellSteps, maxLatitude)}
}

// scoresIn returns a half-open range with the scores that are in both c and the box. A geohash
// grows with the column and with the row, so the corners of the overlap are its ends.
func (b cellBox) scoresIn(c cell) (from, to keyspace.Score) {
	shift := cellSteps - c.steps
	first := cell{max(b.southWest.column, c.column<<shift), max(b.southWest.row, c.row<<shift), cellSteps}
	last := cell{min(b.northEast.column, (c.column+1)<<shift-1), min(b.northEast.row, (c.row+1)<<shift-1), cellSteps}
	if first.column > last.column || first.row > last.row {
		return 0, 0
	}
	from, _ = first.scores()
	_, to = last.scores()
	return from, to
}

// cells returns the smallest cells of which at most three by three cover the polygon.
//
// float: see position.distance
func (g polygon) cells() (cells []cell) {
	southWest, northEast := g.corners()
	span := max(float64(northEast.longitude-southWest.longitude)/maxLongitude, float64(northEast.latitude-southWest.latitude)/maxLatitude)
	steps := uint(cellSteps)
	for steps > 1 && math.Ldexp(span, int(steps)) > 3.9 { // the span in cells is half of that
		steps--
	}
	corner, side := cellAt(southWest, steps, maxLatitude), min(3, 1<<steps)
	cells = make([]cell, 0, side*side)
	for i := range side * side {
		cells = append(cells, corner.neighbour(i%side, i/side))
	}
	return cells
}
