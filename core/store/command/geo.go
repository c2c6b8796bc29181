package command

import (
	"strconv"

	"github.com/ember-cluster/ember/core/store/keyspace"
)

const (
	errUnit         Error = "ERR unsupported unit provided. please use M, KM, FT, MI"
	errNoSuchMember Error = "ERR could not decode requested zset member"
)

// position parses a longitude and a latitude, or writes an error reply.
//
// float: coordinates are floating-point numbers, parsed exactly
func (c *Context) position(args [][]byte) (position, bool) {
	longitude, ok := parseScore(args[0])
	latitude, ok2 := parseScore(args[1])
	if !ok || !ok2 {
		c.fail(errNotFloat)
		return position{}, false
	}
	p := position{longitude.Float(), latitude.Float()}
	if p.longitude < -maxLongitude || p.longitude > maxLongitude || p.latitude < -maxLatitude || p.latitude > maxLatitude {
		c.fail(Error("ERR invalid longitude,latitude pair " + sixDecimals(p.longitude) + "," + sixDecimals(p.latitude)))
		return position{}, false
	}
	return p, true
}

// sixDecimals prints a number as C's %f does.
//
// float: formatted for the client only
func sixDecimals(number float64) string {
	switch {
	case number > maxFinite:
		return "inf"
	case number < -maxFinite:
		return "-inf"
	}
	return strconv.FormatFloat(number, 'f', 6, 64)
}

// maxFinite is the largest finite float64.
const maxFinite = 0x1p1023 * (1 + (1 - 0x1p-52))

// metres parses a unit and returns its length in metres, or writes an error reply.
//
// float: distances are defined on floating-point numbers
func (c *Context) metres(unit []byte) (float64, bool) {
	switch {
	case isWord(unit, "m"):
		return 1, true
	case isWord(unit, "km"):
		return 1000, true
	case isWord(unit, "ft"):
		return 0.3048, true
	case isWord(unit, "mi"):
		return 1609.34, true
	}
	c.fail(errUnit)
	return 0, false
}

// positionOf returns a member's position.
func positionOf(row keyspace.Row) position { return cellOfScore(row.Score()).center() }

func geoAdd(c *Context) {
	var o scoreOptions
	args := c.Args[2:]
	for ; len(args) > 0; args = args[1:] {
		if isWord(args[0], "nx") {
			o.onlyAbsent = true
		} else if isWord(args[0], "xx") {
			o.onlyPresent = true
		} else if isWord(args[0], "ch") {
			o.countChanged = true
		} else {
			break
		}
	}
	if len(args)%3 != 0 || o.onlyAbsent && o.onlyPresent {
		c.fail(errSyntax)
		return
	}
	pairs := make([][]byte, 0, 2*fewMembers) // on the stack in the common case
	scores := make([]keyspace.Score, 0, fewMembers)
	for ; len(args) > 0; args = args[3:] {
		point, ok := c.position(args)
		if !ok {
			return
		}
		score, _ := cellAt(point, cellSteps, maxLatitude).scores()
		pairs, scores = append(pairs, nil, args[2]), append(scores, score)
	}
	set, _, ok := c.findCollection(c.Args[1], keyspace.SortedSet)
	if !ok {
		return
	}
	added, changed := c.setScores(set, o, pairs, scores)
	if o.countChanged {
		added += changed
	}
	c.Reply.Int(int64(added))
}

// float: the distance is formatted for the client only
func geoDistance(c *Context) {
	unit := 1.0
	if len(c.Args) > 5 {
		c.fail(errSyntax)
		return
	}
	if len(c.Args) == 5 {
		var ok bool
		if unit, ok = c.metres(c.Args[4]); !ok {
			return
		}
	}
	set, _, ok := c.readCollection(c.Args[1], keyspace.SortedSet)
	if !ok {
		return
	}
	a, found := set.Find(c.Args[2])
	b, found2 := set.Find(c.Args[3])
	if !found || !found2 {
		c.Reply.Null()
		return
	}
	c.distance(positionOf(a), positionOf(b), unit)
}

// distance writes the distance between two points in a unit, with four decimals.
//
// float: formatted for the client only
func (c *Context) distance(from, to position, unit float64) {
	distance, ok := roundedDistance(from, to, unit)
	if !ok {
		distance = from.distance(to) / unit
	}
	c.Reply.Bulk(strconv.AppendFloat(c.scratch[:0], distance, 'f', 4, 64))
}

// coordinates writes a longitude and a latitude.
//
// float: formatted for the client only
func (c *Context) coordinates(p position) {
	c.Reply.Array(2)
	c.Reply.Double(p.longitude)
	c.Reply.Double(p.latitude)
}

func geoPositions(c *Context) {
	set, _, ok := c.readCollection(c.Args[1], keyspace.SortedSet)
	if !ok {
		return
	}
	c.Reply.Array(len(c.Args) - 2)
	for _, member := range c.Args[2:] {
		if row, found := set.Find(member); found {
			c.coordinates(positionOf(row))
		} else {
			c.Reply.NullArray()
		}
	}
}

// geoHashes implements GEOHASH. Standard geohashes cover latitudes up to the poles and have 55
// bits. The last five are always 0 here.
func geoHashes(c *Context) {
	const letters, length, poles = "0123456789bcdefghjkmnpqrstuvwxyz", 11, 90
	set, _, ok := c.readCollection(c.Args[1], keyspace.SortedSet)
	if !ok {
		return
	}
	c.Reply.Array(len(c.Args) - 2)
	for _, member := range c.Args[2:] {
		row, found := set.Find(member)
		if !found {
			c.Reply.Null()
			continue
		}
		number := cellAt(positionOf(row), cellSteps, poles).bits()
		var text [length]byte
		for i := range text {
			text[i] = letters[0]
			if i < length-1 {
				text[i] = letters[number>>(2*cellSteps-5*(i+1))&31]
			}
		}
		c.Reply.Bulk(text[:])
	}
}
