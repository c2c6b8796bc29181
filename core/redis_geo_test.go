package core

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// drawPlace draws a longitude and a latitude, often near others. Different numbers never give the
// same place, because Redis returns equally distant members in no defined order.
func drawPlace(t *rapid.T, number int) []string {
	place := rapid.SampledFrom([][2]float64{{13.361389, 38.115556}, {0, 0}, {179.999, 10}, {-179.999, 10}, {20, 84}, {-70, -84}, {-45, 70}}).Draw(t, "near")
	wide := rapid.SampledFrom([]float64{0.0001, 0.01, 1, 60}).Draw(t, "wide")
	for i, most := range []float64{180, 85.05} {
		place[i] = min(most, max(-most, place[i]+wide*float64(rapid.IntRange(-1000, 1000).Draw(t, "aside"))/1000))
	}
	place[1] -= math.Copysign(float64(number*number)*0.00001, place[1])
	return []string{strconv.FormatFloat(place[0], 'f', -1, 64), strconv.FormatFloat(place[1], 'f', -1, 64)}
}

// drawSearch draws a search of any form and radius, with any options.
func drawSearch(t *rapid.T) []string {
	size := func() string {
		return strconv.FormatFloat(rapid.SampledFrom([]float64{0, 0.01, 1, 50, 300, 2000, 9000, 30000}).Draw(t, "size"), 'f', -1, 64)
	}
	unit := rapid.SampledFrom([]string{"m", "km", "KM", "mi", "ft"}).Draw(t, "unit")
	member := fmt.Sprint("m", rapid.IntRange(0, 20).Draw(t, "member"))
	var words []string
	switch rapid.IntRange(0, 4).Draw(t, "command") {
	case 0:
		words = append(append([]string{"GEORADIUS", "{t}1"}, drawPlace(t, 30)...), size(), unit)
	case 1:
		words = []string{"GEORADIUSBYMEMBER", "{t}1", member, size(), unit}
	case 2:
		words = append(append([]string{"GEOSEARCH", "{t}1", "FROMLONLAT"}, drawPlace(t, 30)...), "BYBOX", size(), size(), unit)
	case 3:
		words = []string{"GEOSEARCH", "{t}1", "BYRADIUS", size(), unit, "FROMMEMBER", member}
	case 4:
		words = append(append([]string{"GEOSEARCHSTORE", "{t}2", "{t}1", "FROMLONLAT"}, drawPlace(t, 30)...), "BYRADIUS", size(), unit)
	}
	for _, option := range []string{"WITHDIST", "WITHHASH", "WITHCOORD", "ASC", "DESC", "COUNT 3", "COUNT 2 ANY", "ANY", "STORE {t}2", "STOREDIST {t}2", "STOREDIST"} {
		if rapid.IntRange(0, 4).Draw(t, option) == 0 {
			words = append(words, strings.Fields(option)...)
		}
	}
	return words
}

// The test compares what searches find and store, including order and digits.
func TestGeoSearchMatchesRedis(t *testing.T) {
	r := newServerPair(t)
	rapid.Check(t, func(t *rapid.T) {
		r.both(1, "FLUSHALL")
		r.both(1, "HELLO", rapid.SampledFrom([]string{"2", "3"}).Draw(t, "protocol"))
		same := func(words ...string) {
			if node, redis := r.both(1, words...); !sameReply(node, redis) && !sameDistances(node, redis) {
				t.Fatalf("%q\n node %.900q\nredis %.900q", words, node, redis)
			}
		}
		words := []string{"GEOADD", "{t}1"}
		for i := range rapid.IntRange(1, 20).Draw(t, "members") {
			words = append(append(words, drawPlace(t, i)...), fmt.Sprint("m", i))
		}
		same(words...)
		same("ZRANGE", "{t}1", "0", "-1", "WITHSCORES")
		same("GEOHASH", "{t}1", "m0", "m1", "m2", "m3")
		same("GEOPOS", "{t}1", "m0", "m1", "m2", "m3")
		for range 8 {
			same("GEODIST", "{t}1", "m0", fmt.Sprint("m", rapid.IntRange(0, 20).Draw(t, "to")))
			search := drawSearch(t)
			same(search...)
			if slices.Contains(search, "{t}2") {
				same("ZRANGE", "{t}2", "0", "-1", "WITHSCORES")
			}
		}
	})
}

// sameDistances reports whether two replies match except for the last bits of numbers, which in C
// depend on the math library, and for what follows the 17 decimals that Redis 7.0 prints.
func sameDistances(node, redis string) bool {
	mine, theirs := strings.Split(node, "\r\n"), strings.Split(redis, "\r\n")
	if len(mine) != len(theirs) {
		return false
	}
	for i := range mine {
		// the RESP3 prefix of a double
		x, err := strconv.ParseFloat(strings.TrimPrefix(mine[i], ","), 64)
		y, err2 := strconv.ParseFloat(strings.TrimPrefix(theirs[i], ","), 64)
		isLength := strings.HasPrefix(mine[i], "$") && strings.HasPrefix(theirs[i], "$")
		if mine[i] != theirs[i] && !isLength && (err != nil || err2 != nil || math.Abs(x-y) > 1e-14*math.Abs(x)+1e-17) {
			return false
		}
	}
	return true
}
