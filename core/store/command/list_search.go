package command

import (
	"math"
	"slices"

	"github.com/ember-cluster/ember/core/store/keyspace"
)

const (
	errRankZero Error = "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... " +
		"or use negative to start from the end of the list"
	errNegativeCount Error = "ERR COUNT can't be negative"
	errNegativeMax   Error = "ERR MAXLEN can't be negative"
)

func listRemove(c *Context) {
	count, ok := c.integer(c.Args[2])
	if !ok {
		return
	}
	key := c.Args[1]
	list, found, ok := c.findCollection(key, keyspace.List)
	if !ok {
		return
	}
	if !found {
		c.Reply.Int(0)
		return
	}
	length := list.Count()
	most := length
	if count != 0 && count != math.MinInt64 {
		most = int(min(max(count, -count), int64(length)))
	}
	numbers := c.matches(make([]int, 0, 1), list, c.Args[3], count < 0, most, length)
	c.chargeElements(len(numbers))
	if count >= 0 {
		slices.Reverse(numbers)
	}
	// Remove from the back, so that earlier indexes stay valid, and remove adjacent matches
	// together.
	for i := 0; i < len(numbers); {
		run := 1
		for i+run < len(numbers) && numbers[i+run] == numbers[i]-run {
			run++
		}
		c.cut(key, numbers[i]-run+1, run, length)
		length -= run
		i += run
	}
	c.Reply.Int(int64(len(numbers)))
}

// matches returns the indexes of up to limit elements that equal element, in the empty slice numbers
// if they fit. It examines at most among elements, from the front or from the back.
func (c *Context) matches(numbers []int, list keyspace.Value, element []byte, backward bool, limit, among int) []int {
	examined := among
	for number := range list.Indexes(element, backward, among) {
		if numbers = append(numbers, number); len(numbers) < limit {
			continue
		}
		if examined = number + 1; backward {
			examined = list.Count() - number
		}
		break
	}
	c.Work += examined * (scanWork + len(element)/bytesPerWork)
	return numbers
}

// positionOptions are the options of LPOS.
type positionOptions struct {
	// rank selects the first match to return. A negative rank searches from the end.
	rank int64
	// count is the number of matches to return: 0 for all, or -1 for one that is not in an array.
	// most is the number of elements to examine, or 0 for all.
	count, most int64
}

// positionOptions parses the options, or writes an error reply.
func (c *Context) positionOptions(args [][]byte) (o positionOptions, ok bool) {
	o = positionOptions{rank: 1, count: -1}
	for ; len(args) >= 2; args = args[2:] {
		number, isNumber := keyspace.ParseInteger(args[1])
		switch {
		case isWord(args[0], "rank"):
			switch {
			case !isNumber:
				c.fail(errNotInteger)
				return o, false
			case number == math.MinInt64:
				c.fail(errOutOfSigned)
				return o, false
			case number == 0:
				c.fail(errRankZero)
				return o, false
			}
			o.rank = number
		case isWord(args[0], "count"):
			if !isNumber || number < 0 {
				c.fail(errNegativeCount)
				return o, false
			}
			o.count = number
		case isWord(args[0], "maxlen"):
			if !isNumber || number < 0 {
				c.fail(errNegativeMax)
				return o, false
			}
			o.most = number
		default:
			c.fail(errSyntax)
			return o, false
		}
	}
	if len(args) > 0 {
		c.fail(errSyntax)
		return o, false
	}
	return o, true
}

func listPosition(c *Context) {
	o, ok := c.positionOptions(c.Args[3:])
	if !ok {
		return
	}
	list, _, ok := c.readCollection(c.Args[1], keyspace.List)
	if !ok {
		return
	}
	length := int64(list.Count())
	most, skipped := length, max(o.rank, -o.rank)-1
	if o.most > 0 {
		most = min(o.most, length)
	}
	limit := length
	if o.count != 0 && skipped < length {
		limit = min(skipped+max(o.count, 1), length)
	}
	numbers := c.matches(make([]int, 0, 1), list, c.Args[2], o.rank < 0, int(limit), int(most))
	numbers = numbers[min(skipped, int64(len(numbers))):]
	switch {
	case o.count >= 0:
		c.Reply.Array(len(numbers))
		for _, number := range numbers {
			c.Reply.Int(int64(number))
		}
	case len(numbers) > 0:
		c.Reply.Int(int64(numbers[0]))
	default:
		c.Reply.Null()
	}
}
