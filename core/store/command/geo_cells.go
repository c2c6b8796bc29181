package command

import (
	"math"

	"github.com/ember-cluster/ember/core/store/keyspace"
)

// A member's position is encoded in its score, a 52-bit geohash. From the most significant bit
// down, the bits alternately select a half of the longitude range and a half of the latitude range.
// Members with a common prefix are in the same cell and have adjacent scores.

const (
	// cellSteps is the number of times the map is halved in each direction.
	cellSteps = 26
	// The valid coordinates are those of the square Web Mercator map (EPSG:3857).
	maxLongitude, maxLatitude = 180, 85.05112878
)

// cell is a part of the map whose sides are 1/2^steps of the whole. Columns and rows count from the
// south-west. As in Redis, a position exactly on the eastern or northern edge falls into an extra
// cell beyond it, and its score has an extra bit.
type cell struct {
	column, row uint32
	steps       uint
}

// cellAt returns the cell that contains p, on a map whose latitudes end at highest.
//
// float: one addition, division and multiplication, each identical on every machine
func cellAt(p position, steps uint, highest float64) cell {
	number := func(at, most float64) uint32 {
		share := float64(float64(at+most) / float64(2*most))
		return uint32(float64(share * float64(uint64(1)<<steps)))
	}
	return cell{column: number(p.longitude, maxLongitude), row: number(p.latitude, highest), steps: steps}
}

// bits returns the cell's geohash.
func (c cell) bits() uint64 { return spreadBits(c.row) | spreadBits(c.column)<<1 }

// spreadBits moves each bit to twice its position.
func spreadBits(number uint32) uint64 {
	x := uint64(number)
	x = (x | x<<16) & 0x0000ffff0000ffff
	x = (x | x<<8) & 0x00ff00ff00ff00ff
	x = (x | x<<4) & 0x0f0f0f0f0f0f0f0f
	x = (x | x<<2) & 0x3333333333333333
	return (x | x<<1) & 0x5555555555555555
}

// gatherBits is the inverse of spreadBits. It ignores the odd bits.
func gatherBits(x uint64) uint32 {
	x &= 0x5555555555555555
	x = (x | x>>1) & 0x3333333333333333
	x = (x | x>>2) & 0x0f0f0f0f0f0f0f0f
	x = (x | x>>4) & 0x00ff00ff00ff00ff
	x = (x | x>>8) & 0x0000ffff0000ffff
	return uint32(x | x>>16)
}

// cellOfScore returns the smallest cell for a score.
//
// float: scores are floating-point numbers, but geohash scores are integers
func cellOfScore(score keyspace.Score) cell {
	c, number := cell{steps: cellSteps}, uint64(0)
	if value := score.Float(); value >= 0 && value < 1<<63 {
		number = uint64(value)
	}
	c.row, c.column = gatherBits(number), gatherBits(number>>1)
	return c
}

// bounds returns the corners of a cell.
//
// float: see cellAt
func (c cell) bounds() (southWest, northEast position) {
	side := math.Float64frombits(uint64(1023-c.steps) << 52) // 1/2^steps, without a division
	edge := func(number uint32, most float64) float64 {
		return float64(float64(float64(float64(number)*side)*float64(2*most)) - most)
	}
	return position{edge(c.column, maxLongitude), edge(c.row, maxLatitude)}, position{edge(c.column+1, maxLongitude), edge(c.row+1, maxLatitude)}
}

// center returns the centre of a cell, which represents all positions in it.
//
// float: see cellAt
func (c cell) center() position {
	a, b := c.bounds()
	p := position{float64(float64(a.longitude+b.longitude) / 2), float64(float64(a.latitude+b.latitude) / 2)}
	if p.longitude > maxLongitude || p.latitude > maxLatitude { // the cell is beyond the map
		return position{min(maxLongitude, p.longitude), min(maxLatitude, p.latitude)}
	}
	return p
}

// neighbour returns the cell at an offset to the east and north. The map wraps around.
func (c cell) neighbour(east, north int) cell {
	mask := uint32(1)<<c.steps - 1
	if east != 0 {
		c.column = (c.column + uint32(east)) & mask
	}
	if north != 0 {
		c.row = (c.row + uint32(north)) & mask
	}
	return c
}

// around lists the neighbouring cells in search order.
var around = [...]struct{ east, north int }{{0, 0}, {0, 1}, {0, -1}, {1, 0}, {-1, 0}, {1, 1}, {-1, 1}, {1, -1}, {-1, -1}}

// area is the shape of a search: a circle, a box with two sides along parallels, or a polygon.
//
// float: coordinates are floating-point numbers
type area struct {
	center position
	// radius, width and height are in metres. A box has no radius.
	radius, width, height float64
	isBox                 bool
	// polygon, if set, replaces the circle and the box.
	polygon polygon
}

// corners returns the south-west and north-east corners of the area's bounding box, precisely
// enough to compare them with the edges of cells.
//
// float: see position.distance
func (a *area) corners() (southWest, northEast position) {
	width, height := a.radius, a.radius
	if a.isBox {
		width, height = a.width/2, a.height/2
	}
	up := degrees(float64(height / earthRadius))
	widest := a.center.latitude + up
	if a.center.latitude < 0 {
		widest = a.center.latitude - up
	}
	aside, ok := estimateAside(a.center.longitude, width, widest)
	if !ok {
		aside = degrees(float64(float64(width/earthRadius) / cosineAnywhere(radians(widest))))
	}
	return position{float64(a.center.longitude - aside), float64(a.center.latitude - up)},
		position{float64(a.center.longitude + aside), float64(a.center.latitude + up)}
}

// cosineAnywhere is cosine for any angle. A large area can extend beyond the poles.
//
// float: see position.distance
func cosineAnywhere(x float64) float64 {
	x = math.Mod(math.Abs(x), float64(4*halfPi.high))
	switch {
	case x <= halfPi.high:
		return cosine(x)
	case x <= 3*halfPi.high:
		return -cosine(float64(x - 2*halfPi.high))
	}
	return cosine(float64(x - 4*halfPi.high))
}

// steps returns the finest cell size at which nine cells cover the area.
//
// float: see position.distance
func (a *area) steps() uint {
	const halfEquator = 20037726.37
	radius := a.radius
	if a.isBox {
		radius = math.Sqrt(float64(float64(a.width/2)*float64(a.width/2)) + float64(float64(a.height/2)*float64(a.height/2)))
	}
	if radius == 0 {
		return cellSteps
	}
	steps := -1
	for ; radius < halfEquator; radius *= 2 {
		steps++
	}
	// Near the poles the same angle spans a shorter distance.
	if latitude := math.Abs(a.center.latitude); latitude > 66 {
		steps--
		if latitude > 80 {
			steps--
		}
	}
	return uint(max(1, min(steps, cellSteps)))
}

// appendCells appends the cells that may intersect the area to an empty slice, in the order of
// around.
//
// float: see position.distance
func (a *area) appendCells(cells []cell) []cell {
	if a.polygon != nil {
		return a.polygon.cells()
	}
	southWest, northEast := a.corners()
	steps := a.steps()
	middle := cellAt(a.center, steps, maxLatitude)
	reaches := func(c cell) bool {
		_, north := c.neighbour(0, 1).bounds()
		south, _ := c.neighbour(0, -1).bounds()
		_, east := c.neighbour(1, 0).bounds()
		west, _ := c.neighbour(-1, 0).bounds()
		return north.latitude >= northEast.latitude && south.latitude <= southWest.latitude &&
			east.longitude >= northEast.longitude && west.longitude <= southWest.longitude
	}
	if steps > 1 && !reaches(middle) {
		steps--
		middle = cellAt(a.center, steps, maxLatitude)
	}
	low, high := middle.bounds()
	for _, direction := range around {
		beyond := direction.north < 0 && low.latitude < southWest.latitude || direction.north > 0 && high.latitude > northEast.latitude ||
			direction.east < 0 && low.longitude < southWest.longitude || direction.east > 0 && high.longitude > northEast.longitude
		c := middle.neighbour(direction.east, direction.north)
		// On a coarse map the same cell can be a neighbour in several directions.
		if steps >= 2 && beyond || len(cells) > 0 && cells[len(cells)-1] == c {
			continue
		}
		cells = append(cells, c)
	}
	return cells
}

// scores returns the half-open range of scores in a cell.
//
// float: geohash scores are exact integers
func (c cell) scores() (from, to keyspace.Score) {
	shift := 2 * (cellSteps - c.steps)
	return keyspace.ScoreOf(float64(c.bits() << shift)), keyspace.ScoreOf(float64((c.bits() + 1) << shift))
}
