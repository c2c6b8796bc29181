package workload

import (
	"slices"
	"strconv"
)

// conditionalOperation draws a string command of Redis 8 or Valkey 9.
func (d *drawer) conditionalOperation(t *tag) []string {
	ttl := strconv.Itoa(1 + d.source.IntN(3000))
	switch d.source.IntN(5) {
	case 0:
		options := Choose(d.source, [][]string{nil, {"NX"}, {"XX", "KEEPTTL"}, {"PX", ttl}, {"NX", "PX", ttl}})
		return append([]string{"MSETEX", "2", t.key("a"), d.value(), t.key("b"), d.value()}, options...)
	case 1:
		options := Choose(d.source, [][]string{{"UBOUND", "20"}, {"LBOUND", "-20", "UBOUND", "20", "SATURATE"}, {"PX", ttl, "ENX"}})
		key := d.keys.counters.name(d.source.IntN(d.workload.Counters))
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
		{"SET", key, d.value(), "IFEQ", value}, {"SET", key, d.value(), "IFEQ", value, "GET", "PX", ttl}, {"SET", key, d.value(), "IFNE", value},
		{"DELEX", key, "IFEQ", value}, {"DELEX", key, "IFNE", value}, {"DELIFEQ", key, value},
	})
	return d.args("SET", key, value)
}

// referenceOperation draws a stream command of Redis 8, or an older one that gives it something to
// work on.
func (d *drawer) referenceOperation(t *tag) []string {
	group, consumer := Choose(d.source, []string{"g", "g", "h"}), "c"+strconv.Itoa(d.source.IntN(3))
	policy, id := Choose(d.source, []string{"KEEPREF", "DELREF", "ACKED"}), strconv.Itoa(d.drawnID())+"-*"
	withIDs := func(args ...string) []string {
		ids := d.recentIDs()
		return slices.Concat(args, []string{"IDS", strconv.Itoa(len(ids))}, ids)
	}
	// No entry is ever idle for this long, so CLAIM takes only those that XNACK has released.
	claim := []string{"XREADGROUP", "GROUP", group, consumer, "CLAIM", "100000000000"}
	switch d.source.IntN(12) {
	case 0:
		return d.args("XGROUP", "CREATE", t.log, group, "0", "MKSTREAM")
	case 1, 2:
		return d.args("XADD", t.log, id, "f", d.value())
	case 3:
		return d.args("XADD", t.log, policy, "MAXLEN", strconv.Itoa(2+d.source.IntN(20)), id, "f", d.value())
	case 4:
		return d.args("XTRIM", t.log, "MINID", strconv.Itoa(max(d.drawnID()-10, 0)), policy)
	case 5:
		return withIDs("XDELEX", t.log, policy)
	case 6:
		return withIDs("XACKDEL", t.log, group, policy)
	case 7, 8:
		return withIDs("XNACK", t.log, group, Choose(d.source, []string{"SILENT", "FAIL", "FATAL"}))
	case 9:
		return append(claim, "STREAMS", t.log, ">")
	case 10:
		return append(claim, "BLOCK", strconv.Itoa(1+d.source.IntN(500)), "STREAMS", t.log, ">")
	}
	// Clients choose the same idempotent ID for a second.
	return d.args("XADD", t.stream, "IDMP", "p", strconv.Itoa(d.drawnID()/5), "*", "f", d.value())
}
