package redis

import (
	"slices"
	"strconv"
	"strings"
	"time"
)

// deadlineMark begins the value of a hash field that may expire during the history. The bounds of
// the deadline follow, in nanoseconds: "low,high;value".
const deadlineMark = ttlMark + "\x00d"

// ExpiringField marks value as belonging to a hash field that expires when the server's clock
// reaches deadline, measured from the start of the history. It is for use with [Collection].
func ExpiringField(value string, deadline time.Duration) string {
	return withDeadline(value, exactly(deadline))
}

func withDeadline(value string, deadline interval) string {
	return deadlineMark + strconv.FormatInt(int64(deadline.Low), 10) + "," + strconv.FormatInt(int64(deadline.High), 10) + ";" + value
}

// cutDeadline is the inverse of withDeadline. It returns false if the value has no deadline.
func cutDeadline(marked string) (value string, deadline interval, ok bool) {
	rest, ok := strings.CutPrefix(marked, deadlineMark)
	if !ok {
		return marked, deadline, false
	}
	bounds, value, _ := strings.Cut(rest, ";")
	first, second, _ := strings.Cut(bounds, ",")
	low, _ := parseInteger(first)
	high, _ := parseInteger(second)
	return value, interval{Low: time.Duration(low), High: time.Duration(high)}, true
}

// parseHashPExpire parses HPEXPIRE key milliseconds [NX|XX] FIELDS numfields field....
func parseHashPExpire(args []string) command {
	ttl, _ := parseInteger(args[1]) // isModelled has checked it
	return command{keys: args[:1], changed: changedFields, run: func(x *step, w world) {
		deadline := x.clock.Plus(exactly(milliseconds(ttl)))
		hashKind.on(func(elements []string) (Reply, []string) {
			return markFields(elements, args[1:], withDeadline("", deadline))
		})(x, w)
	}}
}

// parseHashPTTL parses HPTTL key FIELDS numfields field.... Unlike that of PTTL, its reply does not
// narrow a deadline.
func parseHashPTTL(args []string) command {
	return command{keys: args[:1], reads: true, run: func(x *step, w world) {
		elements, ok := hashKind.elements(w[x.positions[0]])
		switch {
		case !ok:
			x.emit(errorReply(errWrongType), w)
		case x.seen == nil:
			x.after.Add(w)
		case slices.EqualFunc(args[3:], x.seen.Items, func(field string, ttl Reply) bool { return x.mayRemain(elements, field, ttl) }):
			x.emit(*x.seen, w)
		}
	}}
}

// mayRemain reports whether HPTTL may reply ttl for a field of a hash.
func (x *step) mayRemain(elements []string, field string, ttl Reply) bool {
	at, found := findField(elements, field)
	switch {
	case ttl.Kind != Integer:
		return false
	case !found:
		return ttl.Int == noKey
	case !strings.HasPrefix(elements[at+1], ttlMark):
		return ttl.Int == noDeadline
	}
	_, deadline, known := cutDeadline(elements[at+1])
	_, fits := intersect(x.clock.Plus(exactly(milliseconds(ttl.Int))), deadline)
	return ttl.Int >= 0 && (fits || !known)
}

// hasExpiringFields reports whether e is a hash with a field that has a deadline.
func (e *entry) hasExpiringFields() bool {
	return e != nil && strings.HasPrefix(e.value, string(hashKind)) && strings.Contains(e.value, deadlineMark)
}

// expireFieldsAndRun is like expireAndRun for the fields of hashes. A hash whose fields have all
// expired does not exist.
func (x *step) expireFieldsAndRun(w world, positions []int) {
	for i, pos := range positions {
		if !w[pos].hasExpiringFields() || slices.Contains(positions[i+1:], pos) {
			continue
		}
		elements, _ := hashKind.elements(w[pos])
		for _, left := range x.survivingFields(elements) {
			x.expireFieldsAndRun(x.arena.with(w, pos, hashKind.withElements(x.arena, w[pos], left)), positions[i+1:])
		}
		return
	}
	x.command.run(x, w)
}

// survivingFields returns each list of a hash's elements that the clock allows to remain.
func (x *step) survivingFields(elements []string) [][]string {
	outcomes := [][]string{nil}
	for field := range slices.Chunk(elements, 2) {
		_, deadline, expires := cutDeadline(field[1])
		if expires && x.clock.Low >= deadline.High {
			continue
		}
		for i, before := range outcomes {
			outcomes[i] = append(before, field...)
			if expires && x.clock.High >= deadline.Low {
				outcomes = append(outcomes, slices.Clip(before))
			}
		}
	}
	return outcomes
}
