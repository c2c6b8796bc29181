package redis

import (
	"slices"
	"strconv"
	"strings"
)

const errHashNotInteger = "ERR hash value is not an integer"

// hashSpecs holds the hash commands. The elements are alternating fields and values, sorted by
// field.
var hashSpecs = map[string]spec{
	"HSET":    {-4, hashKind.writing(positiveReply, hashSet)},
	"HSETNX":  {4, hashKind.writing(positiveReply, hashSetNew)},
	"HGET":    {3, hashKind.reading(hashGet)},
	"HMGET":   {-3, hashKind.reading(each(hashGet))},
	"HDEL":    {-3, hashKind.writing(positiveReply, hashDelete)},
	"HLEN":    {2, hashKind.reading(count(2))},
	"HGETALL": {2, hashKind.unordered(2, hashGetAll)},
	"HINCRBY": {4, parseHashIncrement},
	"HEXISTS": {3, hashKind.reading(hashHas)},
	"HSTRLEN": {3, hashKind.reading(hashValueLength)},
	"HKEYS":   {2, hashKind.unordered(1, func(elements, _ []string) Reply { return arrayReply(membersOf(elements)) })},
	"HVALS":   {2, hashKind.unordered(1, hashValues)},

	"HEXPIRE":  {-6, hashKind.writing(changedFields, expireFields)},
	"HPEXPIRE": {-6, parseHashPExpire},
	"HPTTL":    {-5, parseHashPTTL},
	"HPERSIST": {-5, hashKind.writing(changedFields, persistFields)},
}

// ttlMark prefixes the value of a field that has a TTL. The deadline of HEXPIRE is not
// modelled, so its TTL must either be 0 or outlast the history. That of HPEXPIRE is.
const ttlMark = "\x00e"

// EndingField marks value as belonging to a hash field that has a TTL, for use with [Collection].
func EndingField(value string) string { return ttlMark + value }

func plainValue(value string) string {
	value, _, _ = cutDeadline(value)
	return strings.TrimPrefix(value, ttlMark)
}

// farSeconds is a TTL that outlasts any history, about thirty years.
const farSeconds = 1_000_000_000

// isModelled reports whether the model supports a command's options.
func isModelled(name string, args []string) bool {
	switch name {
	case "HEXPIRE":
		return isModelledHExpire(args, farSeconds)
	case "HPEXPIRE":
		return isModelledHExpire(args, 1)
	case "ZADD":
		return isModelledSortedAdd(args)
	case "ZINCRBY":
		_, ok := parseInteger(args[2])
		return ok
	case "SORT":
		return isModelledSort(args)
	case "XADD", "XTRIM":
		return !isApproximate(args) && !hasOption(args[2:], "IDMPAUTO")
	case "SET":
		return len(args) == 3 || !hasOption(args[3:], "IFDEQ", "IFDNE", "EXAT", "PXAT")
	case "OBJECT":
		return !hasOption(args[1:2], "FREQ", "IDLETIME")
	case "COPY":
		return !hasOption(args[3:], "DB")
	case "BITCOUNT", "BITPOS":
		return !hasOption(args[2:], "BYTE", "BIT")
	case "DELEX":
		return !hasOption(args[2:3], "IFDEQ", "IFDNE")
	case "MSETEX":
		return isModelledMSetEx(args) && !hasOption(args[2+2*mustParseInt(args[1]):], "EXAT", "PXAT")
	case "INCREX":
		return new(boundedIncrement).parse(args[2:])
	case "XDELEX", "XACKDEL", "XNACK", "XREADGROUP":
		return isModelledReferenceCommand(name, args)
	}
	return isModelledGroupCommand(name, args)
}

// isModelledHExpire reports whether an HEXPIRE or HPEXPIRE compares no deadlines, and has a TTL
// of 0 or at least shortest.
func isModelledHExpire(args []string, shortest int64) bool {
	ttl, ok := parseInteger(args[2])
	condition := strings.ToUpper(args[3])
	return ok && (ttl == 0 || ttl >= shortest) && condition != "GT" && condition != "LT"
}

// changedFields reports whether a reply of HEXPIRE or HPERSIST shows a change.
func changedFields(reply Reply) bool {
	return slices.ContainsFunc(reply.Items, func(item Reply) bool { return item.Int > 0 })
}

// expireFields implements HEXPIRE key seconds [NX|XX] FIELDS numfields field....
func expireFields(elements, args []string) (Reply, []string) {
	return markFields(elements, args, ttlMark)
}

// markFields is expireFields with the given prefix for the values that get a TTL.
func markFields(elements, args []string, mark string) (Reply, []string) {
	reply, atOnce, condition, fields := Reply{Kind: Array}, args[0] == "0", strings.ToUpper(args[1]), args[3:]
	if condition != "FIELDS" {
		fields = args[4:]
	}
	for _, field := range fields {
		at, found := findField(elements, field)
		before := found && strings.HasPrefix(elements[at+1], ttlMark)
		switch {
		case !found:
			reply.Items = append(reply.Items, integerReply(-2))
		case condition == "NX" && before, condition == "XX" && !before:
			reply.Items = append(reply.Items, integerReply(0))
		case atOnce:
			elements = slices.Delete(elements, at, at+2)
			reply.Items = append(reply.Items, integerReply(2))
		default:
			elements[at+1] = mark + plainValue(elements[at+1])
			reply.Items = append(reply.Items, integerReply(1))
		}
	}
	return reply, elements
}

// persistFields implements HPERSIST key FIELDS numfields field....
func persistFields(elements, args []string) (Reply, []string) {
	reply := Reply{Kind: Array}
	for _, field := range args[2:] {
		at, found := findField(elements, field)
		result := int64(-2)
		if found {
			result = -1
		}
		if found && strings.HasPrefix(elements[at+1], ttlMark) {
			result, elements[at+1] = 1, plainValue(elements[at+1])
		}
		reply.Items = append(reply.Items, integerReply(result))
	}
	return reply, elements
}

func hashGetAll(elements, _ []string) Reply {
	reply := arrayReply(elements)
	for i := 1; i < len(elements); i += 2 {
		reply.Items[i] = bulkReply(plainValue(elements[i]))
	}
	return reply
}

// findField returns the index of field in elements, or the index at which to insert it.
func findField(elements []string, field string) (at int, found bool) {
	for at < len(elements) && elements[at] < field {
		at += 2
	}
	return at, at < len(elements) && elements[at] == field
}

// putField sets a field and reports whether it is new.
func putField(elements []string, field, value string) ([]string, bool) {
	at, found := findField(elements, field)
	if found {
		elements[at+1] = value
		return elements, false
	}
	return slices.Insert(elements, at, field, value), true
}

func hashSet(elements, args []string) (Reply, []string) {
	added := int64(0)
	for i := 0; i+1 < len(args); i += 2 {
		var fresh bool
		if elements, fresh = putField(elements, args[i], args[i+1]); fresh {
			added++
		}
	}
	return integerReply(added), elements
}

func hashSetNew(elements, args []string) (Reply, []string) {
	if _, found := findField(elements, args[0]); found {
		return integerReply(0), elements
	}
	elements, _ = putField(elements, args[0], args[1])
	return integerReply(1), elements
}

func hashGet(elements, args []string) Reply {
	if at, found := findField(elements, args[0]); found {
		return bulkReply(plainValue(elements[at+1]))
	}
	return Reply{Kind: Nil}
}

func hashHas(elements, args []string) Reply {
	if _, found := findField(elements, args[0]); found {
		return integerReply(1)
	}
	return integerReply(0)
}

func hashValueLength(elements, args []string) Reply {
	return integerReply(int64(len(hashGet(elements, args).Text)))
}

func hashValues(elements, _ []string) Reply {
	var values []string
	for pair := range slices.Chunk(elements, 2) {
		values = append(values, plainValue(pair[1]))
	}
	slices.Sort(values)
	return arrayReply(values)
}

func hashDelete(elements, args []string) (Reply, []string) {
	removed := int64(0)
	for _, field := range args {
		if at, found := findField(elements, field); found {
			elements = slices.Delete(elements, at, at+2)
			removed++
		}
	}
	return integerReply(removed), elements
}

func parseHashIncrement(args []string) command {
	by, ok := parseInteger(args[2])
	if !ok {
		return rejected(args[:1], errNotInteger)
	}
	changed := anyReply
	if by == 0 {
		changed = noReply
	}
	return hashKind.writing(changed, func(elements, args []string) (Reply, []string) {
		number, mark := int64(0), ""
		if at, found := findField(elements, args[0]); found {
			mark = strings.TrimSuffix(elements[at+1], plainValue(elements[at+1]))
			if number, ok = parseInteger(plainValue(elements[at+1])); !ok {
				return errorReply(errHashNotInteger), elements
			}
		}
		sum := number + by
		if by > 0 && sum < number || by < 0 && sum > number {
			return errorReply(errOverflow), elements
		}
		elements, _ = putField(elements, args[0], mark+strconv.FormatInt(sum, 10))
		return integerReply(sum), elements
	})(args)
}
