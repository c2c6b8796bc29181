package compose

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/command"
)

// The values of arguments come from small sets, so that commands find what others have written.

// epoch is the simulator's default wall time at the start of a run, in Unix milliseconds.
const epoch = 1_767_225_600_000

// consumerGroups are those of a stream. The first is the usual one.
var consumerGroups = []string{"g", "h"}

// payloads are what Redis 7.0 replies to DUMP for a string, a list, a set, a sorted set and a hash.
var payloads = []string{
	"\x00\xc0\x0c\n\x00<*\xf8Q\\\x04\xbc\xd5",
	"\x12\x01\x02\x11\x11\x00\x00\x00\x03\x00\x82e0\x03\x82e1\x03\x03\x01\xff\n\x00\x8d\xda\xff\xa2\xb2\x96H|",
	"\x02\x02\x02e1\x02e0\n\x00\x9f\xca\x0ep\x9d\xcc$\xfa",
	"\x11\x13\x13\x00\x00\x00\x04\x00\x82e0\x03\x01\x01\x82e1\x03\x02\x01\xff\n\x00\xb6\xa8\xd2\xa8!Y\xc7\x16",
	"\x10\x14\x14\x00\x00\x00\x04\x00\x82e0\x03\x01\x01\x82e1\x03\x81v\x02\xff\n\x00$.\x9fG\xcbr\xe3\x7f",
}

// value draws the value of an argument by its name, or else by its type.
func (c *call) value(a *command.Argument) string {
	if a.Type == command.KeyArgument {
		return c.key()
	}
	for _, draw := range []func(name string) string{c.streamValue, c.timeValue, c.bound, c.namedValue} {
		if value := draw(a.Name); value != "" {
			return value
		}
	}
	switch a.Type {
	case command.IntegerArgument:
		if c.oneIn(10) {
			return c.pick("0", "-1")
		}
		return c.between(1, 4)
	case command.DoubleArgument:
		if c.fractions && c.oneIn(5) {
			return "1.5"
		}
		return c.pick("1", "2", "3", "-1", "7", "0")
	case command.PatternArgument:
		return c.pick("e*", "*1")
	}
	return c.element()
}

// key draws one of the group's two keys, and rarely one of another type.
func (c *call) key() string {
	if c.keys != nil {
		return c.pick(c.keys...)
	}
	group := c.group
	if c.oneIn(20) {
		group = choose(c.source, c.types...)
	}
	return c.Tag + mark + group + c.pick("0", "0", "1")
}

// element draws a field or a member.
func (c *call) element() string {
	switch {
	case c.oneIn(10), c.wide && !c.plain && c.oneIn(4): // only such a value can become large
		return c.Value()
	case c.repeats > 3 || c.oneIn(5):
		return c.anyElement()
	}
	return c.pick(c.elements...)
}

// anyElement draws one of the elements that a large collection may have.
func (c *call) anyElement() string {
	n := c.source.IntN(2 * max(c.bulk, c.repeats))
	if n < 4 || c.plain { // these are usual elements too, and the history stays small
		return "e" + strconv.Itoa(n)
	}
	return "e" + strconv.Itoa(n) + c.padding
}

// anyIndex draws a rank or a score from anywhere in a large collection, or beyond one of its ends.
// Half are near 0, where the ends of a small collection are.
func (c *call) anyIndex() string {
	most := choose(c.source, 5, c.bulk+c.bulk/2)
	return c.between(-most, most)
}

func (c *call) namedValue(name string) string {
	switch name {
	case "numkeys", "numfields", "numids", "num-vertices":
		return strconv.Itoa(c.repeats)
	case "value", "ifeq-value", "ifne-value":
		if c.spec.Name == "setbit" {
			return c.pick("0", "1", "1")
		}
		if c.spec.Name == "bitfield" || c.oneIn(2) {
			return c.between(1, 3)
		}
		return c.Value()
	case "score":
		if c.oneScore {
			return "1"
		}
		if c.repeats > 3 {
			return c.anyIndex()
		}
	case "ifdeq-digest", "ifdne-digest":
		return "0123456789abcdef"
	case "serialized-value":
		return c.pick(payloads...)
	case "db", "destination-db":
		return strconv.Itoa(choose(c.source, databases...))
	case "bit":
		return c.between(0, 1)
	case "encoding":
		return c.pick("u1", "u8", "i5", "i32")
	case "offset":
		return c.pick("0", "0", "1", "2", "9", "70")
	case "count":
		if c.plain { // the model lacks some errors for other counts
			return c.pick("1", "1", "2", "3", "10")
		}
		return c.pick("1", "1", "2", "3", "10", "0", "-2", c.anyIndex())
	case "rank":
		return c.pick("1", "2", "-1", "-2")
	case "cursor":
		return "0"
	case "type":
		return c.pick("string", "hash")
	case "longitude", "latitude":
		return "13." + c.between(0, 99)
	case "radius", "width", "height":
		return c.pick("30", "100", "90000")
	case "lowerbound":
		return c.between(-5, 1)
	case "upperbound":
		return c.between(2, 9)
	case "slot", "start-slot", "end-slot":
		return strconv.Itoa(int(slots.Of([]byte(c.Tag))))
	case "name", "master-name":
		return "mymaster"
	case "username":
		return "default"
	case "section":
		return c.pick("all", "replication", "keyspace", "persistence")
	}
	return ""
}

// timeValue draws times that mostly end during the run.
func (c *call) timeValue(name string) string {
	soon := epoch + c.At.Milliseconds() - 300 + int64(c.source.IntN(3000))
	switch name {
	case "seconds":
		if c.plain { // the history's fields expire at once, or after the run
			return c.pick("0", "1000000000", "1000000000")
		}
		return c.pick("1", "2", "1000", "1000", "0")
	case "milliseconds", "ms":
		return c.between(1, 3000)
	case "ttl":
		return c.pick("0", "0", "700")
	case "unix-time-milliseconds":
		return strconv.FormatInt(soon, 10)
	case "unix-time-seconds":
		return strconv.FormatInt(soon/1000, 10)
	case "min-idle-time":
		return c.pick("0", "0", "100")
	case "timeout":
		return "0.01"
	}
	return ""
}

// bound draws an end of a range of ranks, scores or members.
func (c *call) bound(name string) string {
	lower, upper := name == "start" || name == "min", name == "stop" || name == "end" || name == "max"
	if !lower && !upper && name != "index" {
		return ""
	}
	byLex := strings.Contains(c.spec.Name, "lex") || slices.Contains(c.words, "BYLEX")
	byScore := strings.Contains(c.spec.Name, "score") || c.spec.Name == "zcount" || slices.Contains(c.words, "BYSCORE")
	if (byLex || byScore) && slices.Contains(c.words, "REV") {
		lower = !lower
	}
	anywhere := c.oneIn(3)
	switch {
	case anywhere && byLex:
		return c.pick("[", "(") + c.anyElement()
	case anywhere && byScore:
		return c.pick("", "(") + c.anyIndex()
	case anywhere:
		return c.anyIndex()
	case byLex && lower:
		return c.pick("-", "[e1", "(e0")
	case byLex:
		return c.pick("+", "[e2", "(e3")
	case byScore && lower:
		return c.pick("-inf", "1", "(1")
	case byScore:
		return c.pick("+inf", "2", "(7")
	case lower:
		return c.pick("0", "0", "1", "-3")
	}
	return c.pick("-1", "-1", "0", "2", "-2")
}

func (c *call) streamValue(name string) string {
	if c.spec.Group != "stream" {
		return ""
	}
	recent := c.recentID()
	switch name {
	case "id":
		switch c.spec.Name {
		case "xadd":
			return c.newID()
		case "xreadgroup":
			if c.bare {
				return ">"
			}
			return c.pick(">", ">", ">", ">", "0", recent)
		case "xgroup|create", "xread":
			return c.pick("0", "0", recent)
		}
		return recent
	case "lastid", "stream-id", "max-deleted-id":
		return recent
	case "last-id":
		return c.pick(recent, c.nextID())
	case "start":
		return c.pick("-", "-", recent)
	case "end":
		return c.pick("+", "+", recent)
	case "field": // entries usually have the same fields
		return c.pick("f", "f", "f", c.element())
	case "group":
		return consumerGroups[c.source.IntN(5)/4]
	case "consumer", "pid", "iid":
		return c.pick("c0", "c1")
	case "threshold":
		if slices.Contains(c.words, "MINID") {
			return recent
		}
		return c.pick(c.between(0, 12), c.between(2, 5*c.bulk))
	case "entries-added":
		return c.between(2, 12)
	}
	return ""
}

// idPeriod is how long the first part of a stream ID stays the same. It grows with time, so that
// clients choose similar IDs.
const idPeriod = 500 * time.Millisecond

func (c *call) period() int { return 3 + int(c.At/idPeriod) }

// nextID returns an ID that is nearly always above those of earlier commands.
func (c *call) nextID() string {
	const perMillisecond = 100
	sequence := int((c.At%idPeriod).Milliseconds())*perMillisecond + c.additions%perMillisecond
	return strconv.Itoa(c.period()) + "-" + strconv.Itoa(sequence)
}

// newID returns the ID for an XADD.
func (c *call) newID() string {
	if !c.exactIDs {
		return strconv.Itoa(c.period()) + "-*"
	}
	id := c.nextID()
	c.added[c.additions%len(c.added)] = id
	c.additions++
	return id
}

// recentID draws an ID that a stream probably has, or has had.
func (c *call) recentID() string {
	if c.additions == 0 || c.oneIn(10) {
		return c.between(c.period()-2, c.period()) + "-" + c.between(0, 1)
	}
	age := c.source.IntN(min(c.additions, choose(c.source, 2, len(c.added))))
	return c.added[(c.additions-1-age)%len(c.added)]
}

func (c *call) pick(from ...string) string { return choose(c.source, from...) }

func (c *call) between(low, high int) string { return strconv.Itoa(low + c.source.IntN(high-low+1)) }
