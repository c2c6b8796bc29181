package command

// geoUnits are the units of distances.
var geoUnits = Argument{Name: "unit", Type: OneOf, Arguments: []Argument{token("M", ""), token("KM", ""), token("FT", ""), token("MI", "")}}

// Arguments that several commands share.
var (
	geoPoint = []Argument{{Name: "longitude", Type: DoubleArgument}, {Name: "latitude", Type: DoubleArgument}}
	geoOrder = Argument{Name: "order", Type: OneOf, Optional: true, Arguments: []Argument{token("ASC", ""), token("DESC", "")}}
	geoCount = Argument{Name: "count", Type: Block, Optional: true, Arguments: []Argument{
		{Name: "count", Type: IntegerArgument, Token: "COUNT"},
		{Name: "any", Type: TokenArgument, Token: "ANY", Optional: true},
	}}
	geoDetails = []Argument{
		{Name: "withcoord", Type: TokenArgument, Token: "WITHCOORD", Optional: true},
		{Name: "withdist", Type: TokenArgument, Token: "WITHDIST", Optional: true},
		{Name: "withhash", Type: TokenArgument, Token: "WITHHASH", Optional: true},
	}
	geoShape = []Argument{
		{Name: "from", Type: OneOf, Arguments: []Argument{
			{Name: "member", Type: StringArgument, Token: "FROMMEMBER"},
			{Name: "longitude_latitude", Type: Block, Token: "FROMLONLAT", Arguments: geoPoint},
		}},
		{Name: "by", Type: OneOf, Arguments: []Argument{
			{Name: "circle", Type: Block, Arguments: []Argument{{Name: "radius", Type: DoubleArgument, Token: "BYRADIUS"}, geoUnits}},
			{Name: "box", Type: Block, Arguments: []Argument{
				{Name: "width", Type: DoubleArgument, Token: "BYBOX"}, {Name: "height", Type: DoubleArgument}, geoUnits,
			}},
			{Name: "polygon", Type: Block, Token: "BYPOLYGON", Since: "9.0.0", Arguments: []Argument{
				{Name: "num-vertices", Type: IntegerArgument}, {Name: "vertex", Type: Block, Multiple: true, Arguments: geoPoint},
			}},
		}},
		geoOrder, geoCount,
	}
	geoStore = []Argument{
		{Name: "key", Type: KeyArgument, Token: "STORE", KeySpec: 1, Optional: true},
		{Name: "key", Type: KeyArgument, Token: "STOREDIST", KeySpec: 2, Optional: true},
	}
)

// geoArguments returns a key argument followed by the groups.
func geoArguments(groups ...[]Argument) []Argument {
	all := []Argument{{Name: "key", Type: KeyArgument}}
	for _, group := range groups {
		all = append(all, group...)
	}
	return all
}

const geoComplexity = "O(N+log(M)) for N members in cells around the area, and M in all"

var (
	geoMember = []Argument{{Name: "member", Type: StringArgument}}
	geoRadius = []Argument{{Name: "radius", Type: DoubleArgument}, geoUnits}
	geoWanted = []Argument{geoCount, geoOrder}
)

// storeParts returns the key specifications of a GEORADIUS command whose options start at from.
func storeParts(from int) []KeySpec {
	return []KeySpec{
		oneKey("RO access"),
		{First: from, Last: from, Step: 1, Flags: "OW update", Keyword: "STORE"},
		{First: from, Last: from, Step: 1, Flags: "OW update", Keyword: "STOREDIST"},
	}
}

// storeKeys returns an OptionKeys function that finds the keys after STORE and STOREDIST, starting
// at from.
func storeKeys(from int) func(args [][]byte) (int, int) {
	return func(args [][]byte) (first, second int) {
		store, distances := 0, 0
		for i := from; i+1 < len(args); i++ {
			switch {
			case isWord(args[i], "store"):
				i++
				store = i
			case isWord(args[i], "storedist"):
				i++
				distances = i
			}
		}
		if store == 0 {
			return distances, 0
		}
		return store, distances
	}
}

var geoSpecs = []*Spec{
	{
		Name: "geoadd", Arity: -5, Flags: Write | DenyOOM, Event: "zadd", Categories: GeoCategory, Keys: oneKey("RW update"),
		Group: "geo", Since: "3.2.0", Summary: "Adds members with coordinates to a sorted set.",
		Complexity: "O(log(N)) for each member",
		Arguments: []Argument{
			{Name: "key", Type: KeyArgument},
			{Name: "condition", Type: OneOf, Since: "6.2.0", Optional: true, Arguments: []Argument{token("NX", ""), token("XX", "")}},
			{Name: "change", Type: TokenArgument, Token: "CH", Since: "6.2.0", Optional: true},
			{Name: "longitude_latitude_member", Type: Block, Multiple: true, Arguments: append(geoPoint[:2:2], geoMember...)},
		},
		Run: geoAdd,
	},
	{
		Name: "geodist", Arity: -4, Flags: ReadOnly, Categories: GeoCategory, Keys: oneKey("RO access"),
		Group: "geo", Since: "3.2.0", Summary: "Returns the distance between two members.",
		Complexity: "O(log(N))",
		Arguments: []Argument{
			{Name: "key", Type: KeyArgument}, {Name: "member1", Type: StringArgument}, {Name: "member2", Type: StringArgument},
			{Name: "unit", Type: OneOf, Optional: true, Arguments: geoUnits.Arguments},
		},
		Run: geoDistance,
	},
	{
		Name: "geohash", Arity: -2, Flags: ReadOnly, Categories: GeoCategory, Keys: oneKey("RO access"),
		Group: "geo", Since: "3.2.0", Summary: "Returns the positions of members as 11-character geohashes.",
		Complexity: "O(log(N)) for each member",
		Arguments:  []Argument{{Name: "key", Type: KeyArgument}, {Name: "member", Type: StringArgument, Multiple: true}},
		Run:        geoHashes,
	},
	{
		Name: "geopos", Arity: -2, Flags: ReadOnly, Categories: GeoCategory, Keys: oneKey("RO access"),
		Group: "geo", Since: "3.2.0", Summary: "Returns the longitudes and latitudes of members.",
		Complexity: "O(N) in the number of members",
		Arguments:  []Argument{{Name: "key", Type: KeyArgument}, {Name: "member", Type: StringArgument, Multiple: true}},
		Run:        geoPositions,
	},
	{
		Name: "geosearch", Arity: -7, Flags: ReadOnly, Categories: GeoCategory, Keys: oneKey("RO access"),
		Group: "geo", Since: "6.2.0", Summary: "Returns the members within a circle or a box.",
		Complexity: geoComplexity,
		Arguments:  geoArguments(geoShape, geoDetails),
		Run:        func(c *Context) { c.geoSearch(1, 2) },
	},
	{
		Name: "geosearchstore", Arity: -8, Flags: Write | DenyOOM, Categories: GeoCategory,
		Keys:     KeySpec{First: 1, Last: 2, Step: 1},
		KeyParts: []KeySpec{oneKey("OW update"), {First: 2, Last: 2, Step: 1, Flags: "RO access"}},
		Group:    "geo", Since: "6.2.0", Summary: "Stores the members within a circle or a box in a sorted set.",
		Complexity: geoComplexity,
		Arguments: append([]Argument{{Name: "destination", Type: KeyArgument}, {Name: "source", Type: KeyArgument, KeySpec: 1}},
			append(geoShape[:4:4], Argument{Name: "storedist", Type: TokenArgument, Token: "STOREDIST", Optional: true})...),
		Run: func(c *Context) { c.geoSearch(2, 3) },
	},
	{
		Name: "georadius", Arity: -6, Flags: Write | DenyOOM, Event: "georadiusstore", Categories: GeoCategory,
		Keys: oneKey(""), KeyParts: storeParts(6), OptionKeys: storeKeys(6),
		Group: "geo", Since: "3.2.0", Summary: "Returns or stores the members within a radius of a point.",
		Complexity: geoComplexity, ObsoleteSince: "6.2.0", ReplacedBy: "`GEOSEARCH` and `GEOSEARCHSTORE` with the `BYRADIUS` argument",
		Arguments: geoArguments(geoPoint, geoRadius, geoDetails, geoWanted, geoStore),
		Run:       func(c *Context) { c.geoSearch(1, 6) },
	},
	{
		Name: "georadius_ro", Arity: -6, Flags: ReadOnly, Categories: GeoCategory, Keys: oneKey("RO access"),
		Group: "geo", Since: "3.2.10", Summary: "Returns the members within a radius of a point.",
		Complexity: geoComplexity, ObsoleteSince: "6.2.0", ReplacedBy: "`GEOSEARCH` with the `BYRADIUS` argument",
		Arguments: geoArguments(geoPoint, geoRadius, geoDetails, geoWanted),
		Run:       func(c *Context) { c.geoSearch(1, 6) },
	},
	{
		Name: "georadiusbymember", Arity: -5, Flags: Write | DenyOOM, Event: "georadiusstore", Categories: GeoCategory,
		Keys: oneKey(""), KeyParts: storeParts(5), OptionKeys: storeKeys(5),
		Group: "geo", Since: "3.2.0", Summary: "Returns or stores the members within a radius of a member.",
		Complexity: geoComplexity, ObsoleteSince: "6.2.0",
		ReplacedBy: "`GEOSEARCH` and `GEOSEARCHSTORE` with the `BYRADIUS` and `FROMMEMBER` arguments",
		Arguments:  geoArguments(geoMember, geoRadius, geoDetails, geoWanted, geoStore),
		Run:        func(c *Context) { c.geoSearch(1, 5) },
	},
	{
		Name: "georadiusbymember_ro", Arity: -5, Flags: ReadOnly, Categories: GeoCategory, Keys: oneKey("RO access"),
		Group: "geo", Since: "3.2.10", Summary: "Returns the members within a radius of a member.",
		Complexity: geoComplexity, ObsoleteSince: "6.2.0", ReplacedBy: "`GEOSEARCH` with the `BYRADIUS` and `FROMMEMBER` arguments",
		Arguments: geoArguments(geoMember, geoRadius, geoDetails, geoWanted),
		Run:       func(c *Context) { c.geoSearch(1, 5) },
	},
}
