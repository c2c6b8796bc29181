package command

import (
	"math"
	"slices"

	"github.com/ember-cluster/ember/core/keyspace"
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
	// left holds the unexpired rows, if any field has expired.
	left []keyspace.Row
}

func (c *Context) drawable(collection keyspace.Value) drawable {
	d := drawable{collection: collection}
	if expired := collection.ExpiredFields(c.Wall); expired != nil {
		c.Work += collection.Count() * scanWork
		for row := range collection.Rows(0) {
			if !expired.Has(row) {
				d.left = append(d.left, row)
			}
		}
	}
	return d
}

func (d *drawable) count() int {
	if d.left != nil {
		return len(d.left)
	}
	return d.collection.Count()
}

// row returns the row at an index.
func (d *drawable) row(number int) keyspace.Row {
	if d.left != nil {
		return d.left[number]
	}
	return d.collection.Row(number)
}

// visit visits the rows until visit returns false.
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
	drawn := c.drawable(collection)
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
	if rows.left != nil || size > min(count/2, maxListed) {
		for range count {
			visit(rows.row(random.IntN(size)))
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
	if count*sparse < size {
		// Robert Floyd's sampling algorithm: if a number was already drawn, take last instead.
		drawn := make(map[int]bool, count)
		for last := size - count; last < size; last++ {
			number := random.IntN(last + 1)
			if drawn[number] {
				number = last
			}
			drawn[number] = true
			visit(rows.row(number))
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
