package command

import (
	"math"
	"slices"

	"github.com/ember-cluster/ember/core/store/keyspace"
)

const (
	errOutOfRange  Error = "ERR value is out of range"
	errOutOfSigned Error = "ERR value is out of range, value must between -9223372036854775807 and 9223372036854775807"
)

// maxRepeated limits a negative count. The collection's size does not bound such a reply, and no
// client could read an arbitrarily large one.
const maxRepeated = 1 << 24

// maxListed is the size of the largest collection whose rows are listed to draw from them faster.
const maxListed = 1 << 16

// drawable holds the rows from which random elements are drawn.
type drawable struct {
	collection keyspace.Value
	// expired are the fields that a draw must skip.
	expired *keyspace.ExpiredFields
	// left holds the unexpired rows, if the command needs so many that it pays to list them.
	left []keyspace.Row
}

// drawable prepares a number of draws from the collection at the command's key.
func (c *Context) drawable(collection keyspace.Value, draws int) drawable {
	d := drawable{collection: collection, expired: collection.ExpiredFields(c.Wall)}
	if d.expired == nil {
		return d
	}
	// A command that has to skip many expired fields deletes some in proportion. All commands
	// together then skip only a constant times the number that have expired.
	batch := c.Space.Scale().Of(maxLazyFields)
	for left := d.skips(draws) / skipsPerDeletion; left > 0; left -= batch {
		d.collection = c.removeExpiredFields(c.Args[1], d.collection, min(left, batch))
		d.expired = d.collection.ExpiredFields(c.Wall)
	}
	if d.expired != nil && draws*sparse >= d.count() {
		c.Work += d.collection.Count() * scanWork
		for row := range d.collection.Rows(0) {
			if !row.Expired(c.Wall) {
				d.left = append(d.left, row)
			}
		}
	}
	return d
}

// skipsPerDeletion is about how many expired fields can be drawn in the time that deleting one
// takes.
const skipsPerDeletion = 2

// skips returns how many expired fields a number of draws are expected to meet. Listing the rows
// instead counts as one draw for every sparse rows.
func (d *drawable) skips(draws int) int {
	expired := int64(d.expired.Count())
	return int(min(int64(draws)*expired/int64(d.count()), expired/sparse))
}

// count returns the number of unexpired rows.
func (d *drawable) count() int { return d.collection.Count() - d.expired.Count() }

// draw returns an unexpired row, chosen uniformly, and a number that identifies it.
func (c *Context) draw(d *drawable) (row keyspace.Row, number int) {
	if d.left != nil {
		number = c.Server.Random().IntN(len(d.left))
		return d.left[number], number
	}
	for {
		number = c.Server.Random().IntN(d.collection.Count())
		if row = d.collection.Row(number); !row.Expired(c.Wall) {
			return row, number
		}
		c.chargeElements(1)
	}
}

// visit visits the rows until visit returns false. They must be listed if any has expired.
func (d *drawable) visit(visit func(keyspace.Row) bool) {
	if d.left == nil {
		d.collection.Rows(0)(visit)
		return
	}
	for _, row := range d.left {
		if !visit(row) {
			return
		}
	}
}

// randomRows implements HRANDFIELD, SRANDMEMBER and ZRANDMEMBER with a count. A positive count
// returns distinct elements, and a negative one allows repeats. If option is given, value writes
// the value or score after each element.
func (c *Context) randomRows(kind keyspace.Type, option string, value func(keyspace.Row)) {
	count, ok := c.integer(c.Args[2])
	if !ok {
		return
	}
	with := len(c.Args) == 4 && isWord(c.Args[3], option)
	switch {
	case count == math.MinInt64:
		c.fail(errOutOfSigned)
		return
	case len(c.Args) > 3 && !with:
		c.fail(errSyntax)
		return
	case with && (count < -math.MaxInt64/2 || count > math.MaxInt64/2), count < -maxRepeated:
		c.fail(errOutOfRange)
		return
	}
	collection, _, ok := c.readCollection(c.Args[1], kind)
	if !ok {
		return
	}
	drawn := c.drawable(collection, int(min(max(count, -count), math.MaxInt32/sparse)))
	size := int64(drawn.count())
	replies := min(count, size)
	if count < 0 {
		replies = -count
	}
	if size == 0 {
		replies = 0
	}
	nested := with && c.Reply.Protocol == 3
	if with && !nested {
		c.Reply.Array(int(2 * replies))
	} else {
		c.Reply.Array(int(replies))
	}
	write := func(row keyspace.Row) {
		if nested {
			c.Reply.Array(2)
		}
		c.writeElement(row)
		if with {
			value(row)
		}
	}
	if count < 0 {
		c.repeatedRows(drawn, int(replies), write)
	} else {
		c.distinctRows(drawn, int(replies), write)
	}
}

// repeatedRows visits count rows, each chosen uniformly.
func (c *Context) repeatedRows(rows drawable, count int, visit func(keyspace.Row)) {
	size, random := rows.count(), c.Server.Random()
	if rows.expired != nil || size > min(count/2, maxListed) {
		for range count {
			row, _ := c.draw(&rows)
			visit(row)
		}
		return
	}
	listed := slices.Grow(make([]keyspace.Row, 0, fewMembers), size)
	for row := range rows.collection.Rows(0) {
		listed = append(listed, row)
	}
	for range count {
		visit(listed[random.IntN(size)])
	}
}

// distinctRows visits count distinct rows, chosen uniformly.
func (c *Context) distinctRows(rows drawable, count int, visit func(keyspace.Row)) {
	size, random := rows.count(), c.Server.Random()
	if count*sparse < size && rows.expired != nil {
		for drawn := make(map[int]bool, count); len(drawn) < count; {
			if row, number := c.draw(&rows); !drawn[number] {
				drawn[number] = true
				visit(row)
			}
		}
		return
	}
	if count*sparse < size {
		// Robert Floyd's sampling algorithm: if a number was already drawn, take last instead.
		drawn := make(map[int]bool, count)
		for last := size - count; last < size; last++ {
			number := random.IntN(last + 1)
			if drawn[number] {
				number = last
			}
			drawn[number] = true
			visit(rows.collection.Row(number))
		}
		return
	}
	left := size
	rows.visit(func(row keyspace.Row) bool {
		if count > 0 && random.IntN(left) < count {
			visit(row)
			count--
		}
		left--
		return count > 0
	})
}

// sparse is the ratio of rows to draws above which looking up each draw beats scanning all rows.
const sparse = 8
