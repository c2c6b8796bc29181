package workload

import (
	"strconv"

	"github.com/ember-cluster/ember/core/random"
)

// Extras has the weights of the families that are not in Workload.Weights. That array cannot grow,
// because its length is part of the API.
type Extras struct {
	// Rearrange renames and copies collections, and edits lists and sorted sets in the middle.
	Rearrange int
	// FieldExpiry gives hash fields TTLs that end during the run.
	FieldExpiry int
	// ReplicaReads is InputReadReplicas, with WAIT and WAITAOF.
	ReplicaReads int
	// Keyless is InputKeyless.
	Keyless int
	// LargeMessages publishes messages of up to Workload.Largest bytes, or just over 1 MiB.
	LargeMessages int
	// Conditional draws the string commands of Redis 8 and Valkey 9, such as SET IFEQ and MSETEX.
	Conditional int
	// References draws their stream commands, such as XACKDEL, XNACK and XADD IDMP.
	References int
	// Databases is InputDatabases.
	Databases int
	// Composed draws commands from the command table's grammar, and nests them. They use other
	// databases too if Databases is positive.
	Composed int
	// Observers is the share of short composed writes, flushes and InputDatabases that get an
	// InputObserve or an InputAwait, in parts per million. Notifications adds SUBSCRIBE.
	Observers     int
	Notifications bool
}

// The families of Extras, in the order of weights.
const (
	familyRearrange = FamilyCount + iota
	familyFieldExpiry
	familyReplicaReads
	familyKeyless
	familyLargeMessages
	familyConditional
	familyReferences
	familyDatabases
	familyComposed
	allFamilies
)

func (e *Extras) weights() []int {
	return []int{
		e.Rearrange, e.FieldExpiry, e.ReplicaReads, e.Keyless, e.LargeMessages, e.Conditional, e.References, e.Databases, e.Composed,
	}
}

// composedOperation draws an operation in the slot of one of the two tags that migrate most.
func (d *drawer) composedOperation() []string {
	moment := d.moment()
	if d.workload.Tags > 1 && d.source.Chance(random.Million/5) {
		moment.Tag, moment.OtherTag = moment.OtherTag, moment.Tag
	}
	if d.source.Chance(random.Million / 10) {
		return d.grammar.DrawInspection(moment)
	}
	input, rival, target := d.grammar.Draw(moment)
	d.concurrent = rival
	if target.Expires {
		d.observe(target.Database, target.Key, afterwards)
	} else if target.Telling {
		d.observe(target.Database, target.Key, beforehand)
	}
	return input
}

// conditionalOperation draws a string command of Redis 8 or Valkey 9.
func (d *drawer) conditionalOperation(t tag) []string {
	ttl := strconv.Itoa(1 + d.source.IntN(3000))
	switch d.source.IntN(5) {
	case 0:
		options := Choose(d.source, [][]string{nil, {"NX"}, {"XX", "KEEPTTL"}, {"PX", ttl}, {"NX", "PX", ttl}})
		return append([]string{"MSETEX", "2", t.key("a"), d.value(), t.key("b"), d.value()}, options...)
	case 1:
		options := Choose(d.source, [][]string{{"UBOUND", "20"}, {"LBOUND", "-20", "UBOUND", "20", "SATURATE"}, {"PX", ttl, "ENX"}})
		key := d.counter()
		return append([]string{"INCREX", key, "BYINT", strconv.Itoa(d.source.IntN(30) - 10)}, options...)
	case 2:
		bits := d.joinBits(t)
		if len(bits) > 4 { // it has two sources
			bits[1] = Choose(d.source, []string{"DIFF", "DIFF1", "ANDOR", "ONE"})
		}
		return bits
	}
	// A condition on the client's last write holds unless another client has written since.
	key, value := d.str(), d.value()
	d.next = Choose(d.source, [][]string{
		{"SET", key, d.value(), "IFEQ", value}, {"SET", key, d.value(), "IFEQ", value, "GET", "PX", ttl},
		{"SET", key, d.value(), "IFNE", value}, {"DELEX", key, "IFEQ", value}, {"DELEX", key, "IFNE", value}, {"DELIFEQ", key, value},
	})
	return []string{"SET", key, value}
}

// rearrangement draws a command that invalidates what a copy in parts has sent of a collection, or
// an ordinary command that keeps the collections filled.
func (d *drawer) rearrangement(t tag) []string {
	index := func() string { return strconv.Itoa(d.source.IntN(16) - 8) }
	list, sorted := t.key(":list"), t.key(":zset")
	switch d.source.IntN(8) {
	case 0, 1:
		return d.collectionOperation(t)
	case 2: // the list stays long enough for several parts, and changes at both ends
		d.next = []string{"LTRIM", list, "0", "39"}
		args := []string{"LPUSH", list}
		for range 1 + d.source.IntN(12) {
			args = append(args, d.value())
		}
		return args
	case 3:
		return Choose(d.source, [][]string{
			{"LSET", list, index(), d.value()}, {"LSET", list, index(), d.value()}, {"LTRIM", list, "1", "-2"},
			{"ZREMRANGEBYRANK", sorted, "1", strconv.Itoa(d.source.IntN(4))},
			{"SORT", t.key(Choose(d.source, []string{":list", ":zset", ":hash", ":pool", ":stream", ":log"})), "ALPHA"},
		})
	}
	pair := Choose(d.source, [][2]string{
		{":hash", "old:hash"}, {":set", ":pool"}, {":list", ":queue"}, {":zset", "old:zset"}, {":log", "old:log"},
	})
	side := d.source.IntN(2)
	from, to := t.key(pair[side]), t.key(pair[1-side])
	if d.source.Chance(random.Million / 2) { // so that the other commands find the collection again
		d.next = []string{"RENAME", to, from}
	}
	return Choose(d.source, [][]string{
		{"RENAME", from, to}, {"RENAMENX", from, to}, {"COPY", from, to}, {"COPY", from, to, "REPLACE"}, {"COPY", from, to, "REPLACE"},
	})
}

// fieldExpiry draws a command on hash fields that expire. They are few, because the checker tries
// every subset of those that may have expired.
func (d *drawer) fieldExpiry(t tag) []string {
	key, field := t.key(":hash"), "e"+strconv.Itoa(d.source.IntN(3))
	switch name := d.command([]string{"HSET", "HSET", "HPEXPIRE", "HPERSIST", "HGET", "HGETALL", "HLEN", "EXISTS"}); name {
	case "HSET":
		d.next = d.fieldTTL(key, field)
		return []string{name, key, field, d.value()}
	case "HPEXPIRE":
		return d.fieldTTL(key, field)
	case "HPERSIST":
		return []string{name, key, "FIELDS", "1", field}
	case "HGET":
		return []string{name, key, field}
	default:
		return []string{name, key}
	}
}

func (d *drawer) fieldTTL(key, field string) []string {
	ttl := strconv.Itoa(1 + d.source.IntN(Choose(d.source, []int{100, 3000})))
	return []string{"HPEXPIRE", key, ttl, "FIELDS", "2", field, "e" + strconv.Itoa(d.source.IntN(3))}
}

func (d *drawer) replicaReads(t tag) []string {
	key := t.key("replicated")
	replicas, timeout := strconv.Itoa(d.source.IntN(3)), Choose(d.source, []string{"1", "20", "500"})
	switch d.source.IntN(6) {
	case 0, 1:
		if d.source.Chance(random.Million / 20) {
			return []string{InputReadReplicas, key, "FLUSHALL"}
		}
		return []string{InputReadReplicas, key}
	case 2:
		return []string{InputReadReplicas, key, "SET"}
	case 3:
		return []string{InputReadReplicas, key, "SET", "WAITAOF", strconv.Itoa(d.source.IntN(2)), replicas, timeout}
	}
	return []string{InputReadReplicas, key, "SET", "WAIT", replicas, timeout}
}

func (d *drawer) keylessRead(t tag) []string {
	return append([]string{InputKeyless, t.key("a")}, Choose(d.source, KeylessReads)...)
}

// largeMessage draws a message that goes to other nodes in parts. With core.Options.Scale, a few
// hundred bytes are enough for that.
func (d *drawer) largeMessage() []string {
	size := 1<<20 + 1
	if d.workload.Largest > 0 || d.source.Chance(random.Million*39/40) {
		size = 20 + d.source.IntN(max(d.workload.Largest, bounds[0])-20)
	}
	if d.source.Chance(random.Million / 3) {
		return []string{InputListen, strconv.Itoa(3 + d.source.IntN(3)), "SUBSCRIBE", plainChannel}
	}
	d.next = []string{"PUBLISH", plainChannel, d.value()} // it must not overtake the large one
	return []string{InputSized, strconv.Itoa(size), "PUBLISH", plainChannel, d.value()}
}
