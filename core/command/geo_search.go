package command

import (
	"cmp"
	"slices"

	"github.com/ember-cluster/ember/core/keyspace"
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

// placeSearch is what GEOSEARCH and its kin have been asked for.
//
// float: places are defined on floating-point numbers
type placeSearch struct {
	area area
	// unit is how many metres the unit of distances has.
	unit float64
	// hasCenter and hasShape say that area is complete.
	hasCenter, hasShape bool

	withDistance, withHash, withPlace bool
	descending, ascending             bool
	// count is how many members are wanted, 0 for all. With any it need not be the nearest ones.
	count int64
	any   bool
	// store says that the result becomes the value of target, with distances for scores if those are wanted.
	store, storeDistances bool
	target                []byte
}

// foundPlace is a member within the area.
//
// float: places are defined on floating-point numbers
type foundPlace struct {
	member   []byte
	score    keyspace.Score
	place    position
	distance float64 // in the unit of the search
}

// searchPlaces is GEOSEARCH, GEORADIUS and all their kin, of which the key and the options are at these places.
//
// float: distances are defined on floating-point numbers
func (c *Context) searchPlaces(key, options int) {
	set, found, ok := c.findOrRead(c.Args[key])
	if !ok {
		return
	}
	s := placeSearch{unit: 1}
	byRadius := options > 3
	if byRadius && !c.circle(&s, set, found, c.Args[key+1:options]) || !c.searchOptions(&s, set, found, c.Args[options:], byRadius) {
		return
	}
	if key == 2 {
		s.store, s.target = true, c.Args[1]
	}
	if s.store && (s.withDistance || s.withHash || s.withPlace) {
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
	var places []foundPlace
	if found {
		places = s.find(c, set)
	}
	if s.store {
		c.storePlaces(&s, places)
	} else {
		c.writePlaces(&s, places)
	}
}

// findOrRead returns a sorted set, for a command that may write or not.
func (c *Context) findOrRead(key []byte) (set keyspace.Value, found, ok bool) {
	if c.Row.Flags.Has(Write) {
		return c.findCollection(key, keyspace.SortedSet)
	}
	return c.readCollection(key, keyspace.SortedSet)
}

// circle reads what stands before the options of GEORADIUS and GEORADIUSBYMEMBER, or writes an error reply.
func (c *Context) circle(s *placeSearch, set keyspace.Value, found bool, args [][]byte) (ok bool) {
	switch {
	case len(args) == 4:
		s.area.center, ok = c.position(args)
	case !found:
		return true // Redis does not look at the radius then
	default:
		ok = c.centerAt(s, set, found, args[0])
	}
	return ok && c.radius(s, args[len(args)-2:])
}

// centerAt makes a member the centre. In a key that is not there any will do.
func (c *Context) centerAt(s *placeSearch, set keyspace.Value, found bool, member []byte) bool {
	if !found {
		return true
	}
	row, there := set.Find(member)
	if !there {
		c.fail(errNoSuchPlace)
		return false
	}
	s.area.center = placeOf(row)
	return true
}

// radius reads a radius and its unit, or writes an error reply.
//
// float: distances are defined on floating-point numbers
func (c *Context) radius(s *placeSearch, args [][]byte) bool {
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

// box reads a width, a height and their unit, or writes an error reply.
//
// float: distances are defined on floating-point numbers
func (c *Context) box(s *placeSearch, args [][]byte) bool {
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

// searchOptions reads the options, or writes an error reply.
func (c *Context) searchOptions(s *placeSearch, set keyspace.Value, found bool, args [][]byte, byRadius bool) bool {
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
		case byRadius && c.Row.Flags.Has(Write) && len(args) > 1 && (isWord(word, "store") || isWord(word, "storedist")):
			taken, s.store, s.target, s.storeDistances = 2, true, args[1], isWord(word, "storedist")
		case !byRadius && c.Row.Flags.Has(Write) && isWord(word, "storedist"):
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

// flag takes an option that is one word.
func (s *placeSearch) flag(word []byte) bool {
	switch {
	case isWord(word, "withdist"):
		s.withDistance = true
	case isWord(word, "withhash"):
		s.withHash = true
	case isWord(word, "withcoord"):
		s.withPlace = true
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

// find returns the members that are wanted, in order.
//
// float: distances are defined on floating-point numbers
func (s *placeSearch) find(c *Context, set keyspace.Value) (places []foundPlace) {
	enough := func() bool { return s.any && int64(len(places)) >= s.count }
	for _, cell := range s.area.cells() {
		from, to := cell.scores()
		for row := range set.Rows(set.Rank(keyspace.BeforeScore(from))) {
			if row.Score() >= to || enough() {
				break
			}
			c.Work += distanceWork
			place := placeOf(row)
			if distance, inside := s.area.distance(place); inside {
				member := row.Element().Bytes(new([keyspace.MaxIntegerLength]byte))
				places = append(places, foundPlace{slices.Clone(member), row.Score(), place, distance / s.unit})
			}
		}
	}
	if s.ascending || s.descending || s.count > 0 && !s.any {
		slices.SortStableFunc(places, func(a, b foundPlace) int {
			if s.descending {
				return cmp.Compare(b.distance, a.distance)
			}
			return cmp.Compare(a.distance, b.distance)
		})
	}
	if s.count > 0 {
		places = places[:min(int64(len(places)), s.count)]
	}
	return places
}

// writePlaces writes members with the details that are wanted.
//
// float: distances are defined on floating-point numbers
func (c *Context) writePlaces(s *placeSearch, places []foundPlace) {
	details := 1
	for _, wanted := range [...]bool{s.withDistance, s.withHash, s.withPlace} {
		if wanted {
			details++
		}
	}
	c.Reply.Array(len(places))
	for i := range places {
		p := &places[i]
		if details > 1 {
			c.Reply.Array(details)
		}
		c.Reply.Bulk(p.member)
		if s.withDistance {
			c.distance(p.distance)
		}
		if s.withHash {
			c.Reply.Int(int64(cellOfScore(p.score).bits()))
		}
		if s.withPlace {
			c.coordinates(p.place)
		}
	}
}

// storePlaces makes a sorted set of places. The effects carry the scores, so that distances are computed once.
//
// float: distances are defined on floating-point numbers
func (c *Context) storePlaces(s *placeSearch, places []foundPlace) {
	r := combination{}
	for _, p := range places {
		score := p.score
		if s.storeDistances {
			score = keyspace.ScoreOf(p.distance)
		}
		r.members.list, r.scores = append(r.members.list, p.member), append(r.scores, score)
	}
	c.storeAt(s.target, r.sorted())
}
