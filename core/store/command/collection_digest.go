package command

import (
	"fmt"
	"math"
	"strconv"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/store/keyspace"
)

// redisTypeNumbers are Redis's numbers for the types.
var redisTypeNumbers = [...]uint32{
	keyspace.String: 0, keyspace.List: 1, keyspace.PlainSet: 2, keyspace.SortedSet: 3, keyspace.Hash: 4,
	keyspace.Stream: 6,
}

// addCollection adds a collection's elements to the digest. Order matters only for lists and
// streams.
func (d *valueDigest) addCollection(value keyspace.Value) {
	if value.Type() == keyspace.Stream {
		d.addStream(value.Stream())
		return
	}
	for row := range value.Rows(0) {
		text := row.Element().Append(nil)
		var pair valueDigest
		switch value.Type() {
		case keyspace.List:
			d.mix(text)
			continue
		case keyspace.PlainSet:
			d.blend(text)
			continue
		case keyspace.Hash:
			pair.mix(text)
			pair.mix(row.Value().Append(nil))
		case keyspace.SortedSet:
			pair.mix(text)
			pair.mix(digestedScore(row.Score()))
		}
		d.blend(pair[:])
	}
}

// addStream adds a stream's entries, but not its groups or metadata.
func (d *valueDigest) addStream(stream keyspace.StreamView) {
	for entry := range stream.Entries(keyspace.StreamID{}, keyspace.MaxStreamID, false) {
		d.mix(fmt.Appendf(nil, "%d.%d", entry.ID.Milliseconds, entry.ID.Sequence))
		for element := range entry.Elements() {
			d.mix(element)
		}
	}
}

// digestedScore returns a score as C's "%.17g" prints it.
//
// float: formatted for a digest only
func digestedScore(score keyspace.Score) []byte {
	number := score.Float()
	if math.IsInf(number, 0) {
		return resp.AppendDouble(nil, number)
	}
	return strconv.AppendFloat(nil, number, 'g', 17, 64)
}
