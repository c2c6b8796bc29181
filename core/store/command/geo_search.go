package command

import (
	"cmp"
	"math"

	"github.com/ember-cluster/ember/core/store/keyspace"
)

const (
	errRadius         Error = "ERR need numeric radius"
	errNegativeRadius Error = "ERR radius cannot be negative"
	errWidth          Error = "ERR need numeric width"
	errHeight         Error = "ERR need numeric height"
	errNegativeBox    Error = "ERR height or width cannot be negative"
	errCount          Error = "ERR COUNT must be > 0"
	errAny            Error = "ERR the ANY argument requires COUNT argument"
)

// geoQuery is a parsed GEOSEARCH or GEORADIUS request.
//
// float: coordinates are floating-point numbers
type geoQuery struct {
	area area
	// unit is the length of the distance unit in metres.
	unit float64
	// hasCenter and hasShape record which parts of area were given.
	hasCenter, hasShape bool

	withDistance, withHash, withCoordinates bool
	descending, ascending                   bool
	// count is the number of members to return, or 0 for all.
	count int64
	// any is set if they need not be the nearest ones.
	any bool
	// store is set if the result is stored in target. storeDistances stores distances as the
	// scores.
	store, storeDistances bool
	target                []byte
}

// geoRoom is the memory of a search, which a Context reuses so that a small one does not allocate.
type geoRoom struct {
	query   geoQuery
	matches [fewMatches]geoMatch
	// compare is query.compare.
	compare func(a, b geoMatch) int
}

const fewMatches = 32

// newGeoQuery returns the query of c.geo, with the defaults. The caller resets c.geo afterwards.
//
// float: distances are defined on floating-point numbers
func (c *Context) newGeoQuery() *geoQuery {
	if c.geo == nil {
		c.geo = &geoRoom{}
		c.geo.compare = c.geo.query.compare
	}
	c.geo.query.unit = 1
	return &c.geo.query
}

// reset drops the references to the command's arguments and to the keyspace.
func (r *geoRoom) reset() {
	r.query = geoQuery{}
	for i := 0; i < len(r.matches) && r.matches[i].score != 0; i++ { // 0 is not a valid score
		r.matches[i] = geoMatch{}
	}
}

// geoMatch is a member inside the area.
//
// float: coordinates are floating-point numbers
type geoMatch struct {
	member keyspace.Row
	score  keyspace.Score
	// distance is from the centre, and number counts the matches before this one.
	distance estimate
	number   int
}

// distance returns a member's exact distance from the centre, in the unit of the search.
//
// float: distances are defined on floating-point numbers
func (s *geoQuery) distance(m *geoMatch) float64 {
	return s.area.center.distance(cellOfScore(m.score).center()) / s.unit
}

// compare orders two matches by distance, and otherwise in the order in which they were found.
//
// float: distances are defined on floating-point numbers
func (s *geoQuery) compare(a, b geoMatch) int {
	order := a.distance.compare(b.distance)
	if order == 0 && a.score != b.score {
		order = cmp.Compare(s.distance(&a), s.distance(&b))
	}
	if s.descending {
		order = -order
	}
	if order == 0 {
		return a.number - b.number
	}
	return order
}

// geoSearch implements GEOSEARCH, GEORADIUS and their variants. key and options are argument
// positions.
func (c *Context) geoSearch(key, options int) {
	set, found, ok := c.findOrRead(c.Args[key])
	if !ok {
		return
	}
	s := c.newGeoQuery()
	defer c.geo.reset()
	byRadius := options > 3
	if byRadius && !c.circle(s, set, found, c.Args[key+1:options]) || !c.searchOptions(s, set, found, c.Args[options:], byRadius) {
		return
	}
	if key == 2 {
		s.store, s.target = true, c.Args[1]
	}
	if s.store && (s.withDistance || s.withHash || s.withCoordinates) {
		name := "STORE option in GEORADIUS"
		if !byRadius {
			name = "GEOSEARCHSTORE"
		}
		c.fail(Error("ERR " + name + " is not compatible with WITHDIST, WITHHASH and WITHCOORD options"))
		return
	}
	switch name := string(c.Args[0]); {
	case !byRadius && !s.hasCenter:
		c.fail(Error("ERR exactly one of FROMMEMBER or FROMLONLAT can be specified for " + name))
		return
	case !byRadius && !s.hasShape:
		c.fail(Error("ERR exactly one of BYRADIUS and BYBOX can be specified for " + name))
		return
	case s.any && s.count == 0:
		c.fail(errAny)
		return
	}
	var matches []geoMatch
	if found {
		matches = s.find(c, set)
	}
	if s.store {
		c.storeMatchingMembers(s, matches)
	} else {
		c.writeMatchingMembers(s, matches)
	}
}

// findOrRead looks up a sorted set with find for a write command, and with read otherwise.
func (c *Context) findOrRead(key []byte) (set keyspace.Value, found, ok bool) {
	if c.Spec.Flags.Has(Write) {
		return c.findCollection(key, keyspace.SortedSet)
	}
	return c.readCollection(key, keyspace.SortedSet)
}

// circle parses the centre and radius of GEORADIUS and GEORADIUSBYMEMBER, or writes an error reply.
func (c *Context) circle(s *geoQuery, set keyspace.Value, found bool, args [][]byte) (ok bool) {
	switch {
	case len(args) == 4:
		s.area.center, ok = c.position(args)
	case !found:
		return true // Redis does not check the radius in this case
	default:
		ok = c.centerAt(s, set, found, args[0])
	}
	return ok && c.radius(s, args[len(args)-2:])
}

// centerAt makes a member the centre. If the key is absent, any member is accepted.
func (c *Context) centerAt(s *geoQuery, set keyspace.Value, found bool, member []byte) bool {
	if !found {
		return true
	}
	row, there := set.Find(member)
	if !there {
		c.fail(errNoSuchMember)
		return false
	}
	s.area.center = positionOf(row)
	return true
}

// radius parses a radius and its unit, or writes an error reply.
//
// float: distances are defined on floating-point numbers
func (c *Context) radius(s *geoQuery, args [][]byte) bool {
	radius, ok := parseScore(args[0])
	switch {
	case !ok:
		c.fail(errRadius)
		return false
	case radius.Float() < 0:
		c.fail(errNegativeRadius)
		return false
	}
	s.unit, ok = c.metres(args[1])
	s.area.radius = float64(radius.Float() * s.unit)
	return ok
}

// box parses a width, a height and their unit, or writes an error reply.
//
// float: distances are defined on floating-point numbers
func (c *Context) box(s *geoQuery, args [][]byte) bool {
	width, ok := parseScore(args[0])
	height, ok2 := parseScore(args[1])
	switch {
	case !ok:
		c.fail(errWidth)
		return false
	case !ok2:
		c.fail(errHeight)
		return false
	case width.Float() < 0 || height.Float() < 0:
		c.fail(errNegativeBox)
		return false
	}
	s.unit, ok = c.metres(args[2])
	s.area.width, s.area.height, s.area.isBox = float64(width.Float()*s.unit), float64(height.Float()*s.unit), true
	return ok
}

// searchOptions parses the options, or writes an error reply.
func (c *Context) searchOptions(s *geoQuery, set keyspace.Value, found bool, args [][]byte, byRadius bool) bool {
	for len(args) > 0 {
		word, taken, ok := args[0], 1, true
		switch {
		case s.flag(word):
		case isWord(word, "count") && len(args) > 1:
			taken = 2
			if s.count, ok = c.integer(args[1]); ok && s.count <= 0 {
				c.fail(errCount)
				return false
			}
		case byRadius && c.Spec.Flags.Has(Write) && len(args) > 1 && (isWord(word, "store") || isWord(word, "storedist")):
			taken, s.store, s.target, s.storeDistances = 2, true, args[1], isWord(word, "storedist")
		case !byRadius && c.Spec.Flags.Has(Write) && isWord(word, "storedist"):
			s.storeDistances = true
		case !byRadius && !s.hasCenter && len(args) > 1 && isWord(word, "frommember"):
			taken, s.hasCenter = 2, true
			ok = c.centerAt(s, set, found, args[1])
		case !byRadius && !s.hasCenter && len(args) > 2 && isWord(word, "fromlonlat"):
			taken, s.hasCenter = 3, true
			s.area.center, ok = c.position(args[1:])
		case !byRadius && !s.hasShape && len(args) > 2 && isWord(word, "byradius"):
			taken, s.hasShape, ok = 3, true, c.radius(s, args[1:])
		case !byRadius && !s.hasShape && len(args) > 3 && isWord(word, "bybox"):
			taken, s.hasShape, ok = 4, true, c.box(s, args[1:])
		case !byRadius && !s.hasShape && !s.hasCenter && len(args) > 1 && isWord(word, "bypolygon"):
			taken, ok = c.polygon(s, args[1:])
			taken, s.hasShape, s.hasCenter = taken+1, true, true
		default:
			c.fail(errSyntax)
			return false
		}
		if !ok {
			return false
		}
		args = args[taken:]
	}
	return true
}

// flag parses a one-word option.
func (s *geoQuery) flag(word []byte) bool {
	switch {
	case isWord(word, "withdist"):
		s.withDistance = true
	case isWord(word, "withhash"):
		s.withHash = true
	case isWord(word, "withcoord"):
		s.withCoordinates = true
	case isWord(word, "any"):
		s.any = true
	case isWord(word, "asc"):
		s.ascending, s.descending = true, false
	case isWord(word, "desc"):
		s.ascending, s.descending = false, true
	default:
		return false
	}
	return true
}

// find returns the matching members in the requested order.
//
// float: distances are defined on floating-point numbers
func (s *geoQuery) find(c *Context, set keyspace.Value) []geoMatch {
	sorts := s.ascending || s.descending || s.count > 0 && !s.any
	matches := selection[geoMatch]{limit: int(min(s.count, math.MaxInt32)), compare: c.geo.compare, items: c.geo.matches[:0]}
	var bounds cellBox
	if s.area.polygon != nil {
		bounds = s.area.polygon.box()
		// The centre takes longer than a small search.
		if sorts || s.withDistance || s.storeDistances {
			s.area.center = s.area.polygon.center()
		}
	}
	g, found := newGauge(&s.area), 0
	for _, cell := range s.area.appendCells(make([]cell, 0, len(around))) {
		from, to := cell.scores()
		if s.area.polygon != nil {
			from, to = bounds.scoresIn(cell)
		}
		if from >= to || s.any && int64(found) >= s.count {
			continue
		}
		for row := range set.RowsAfter(keyspace.BeforeScore(from)) {
			score := row.Score()
			if score >= to || s.any && int64(found) >= s.count {
				break
			}
			c.Work += distanceWork + len(s.area.polygon)
			if distance, inside := g.measure(cellOfScore(score).center()); inside {
				matches.add(geoMatch{row, score, distance, found})
				found++
			}
		}
	}
	if !sorts {
		return matches.items
	}
	return matches.sorted()
}

// writeMatchingMembers writes the members with the requested details.
//
// float: distances are defined on floating-point numbers
func (c *Context) writeMatchingMembers(s *geoQuery, matches []geoMatch) {
	details := 1
	for _, wanted := range [...]bool{s.withDistance, s.withHash, s.withCoordinates} {
		if wanted {
			details++
		}
	}
	c.Reply.Array(len(matches))
	for i := range matches {
		p := &matches[i]
		if details > 1 {
			c.Reply.Array(details)
		}
		c.Reply.Bulk(p.member.Text(&c.scratch))
		if s.withDistance {
			c.distance(s.area.center, cellOfScore(p.score).center(), s.unit)
		}
		if s.withHash {
			c.Reply.Int(int64(cellOfScore(p.score).bits()))
		}
		if s.withCoordinates {
			c.coordinates(cellOfScore(p.score).center())
		}
	}
}

// storeMatchingMembers stores the members as a sorted set. The mutations hold the scores, so only
// the primary computes distances.
//
// float: distances are defined on floating-point numbers
func (c *Context) storeMatchingMembers(s *geoQuery, matches []geoMatch) {
	r := combination{members: c.newElementCopies(len(matches))}
	for _, p := range matches {
		score := p.score
		if s.storeDistances {
			score = keyspace.ScoreOf(s.distance(&p))
		}
		r.add(p.member, score)
	}
	c.storeAt(s.target, r.sorted())
}
