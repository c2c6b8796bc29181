package redis

import (
	"strings"
	"time"
)

// The replies of TTL and PTTL for a key without a TTL and for a missing key.
const (
	noDeadline = -1
	noKey      = -2
)

func pttl(x *step, w world, pos int) {
	x.remaining(w, pos, func(n int64) interval {
		return exactly(milliseconds(n))
	})
}

// ttl replies in seconds, rounded to the nearest.
func ttl(x *step, w world, pos int) {
	x.remaining(w, pos, func(n int64) interval {
		second := milliseconds(n) * 1000
		return interval{Low: second - 500*time.Millisecond, High: second + 499*time.Millisecond}
	})
}

// remaining implements TTL and PTTL. The function width maps a reply to the range of remaining
// times that round to it. The reply is possible if that range overlaps the key's deadline, and it
// then narrows the deadline to the overlap.
func (x *step) remaining(w world, pos int, width func(int64) interval) {
	e := w[pos]
	switch {
	case e == nil:
		x.emit(integerReply(noKey), w)
	case !e.expires:
		x.emit(integerReply(noDeadline), w)
	case x.seen == nil:
		x.after.Add(w)
	case x.seen.Kind == Integer && x.seen.Int >= 0:
		implied := x.clock.Plus(width(x.seen.Int))
		if deadline, ok := intersect(implied, interval{Low: e.low, High: e.high}); ok {
			x.emit(*x.seen, x.arena.with(w, pos, x.arena.until(e, deadline)))
		}
	}
}

func persist(x *step, w world, pos int) {
	if e := w[pos]; e != nil && e.expires {
		x.emit(integerReply(1), x.arena.with(w, pos, x.arena.forever(e)))
	} else {
		x.emit(integerReply(0), w)
	}
}

// expireOptions holds the conditions of EXPIRE: NX, XX, GT and LT.
type expireOptions struct{ nx, xx, gt, lt bool }

func parseExpireOptions(args []string) (o expireOptions, text string) {
	for _, arg := range args {
		switch strings.ToLower(arg) {
		case "nx":
			o.nx = true
		case "xx":
			o.xx = true
		case "gt":
			o.gt = true
		case "lt":
			o.lt = true
		default:
			return o, "ERR Unsupported option " + arg
		}
	}
	switch {
	case o.nx && (o.xx || o.gt || o.lt):
		return o, "ERR NX and XX, GT or LT options at the same time are not compatible"
	case o.gt && o.lt:
		return o, "ERR GT and LT options at the same time are not compatible"
	}
	return o, ""
}

func parseExpire(unit int64) func([]string) command {
	return func(args []string) command {
		keys := args[:1]
		options, text := parseExpireOptions(args[2:])
		if text != "" {
			return rejected(keys, text)
		}
		ttl, text := parseTimeToLive(args[1], unit)
		if text != "" {
			return rejected(keys, text)
		}
		return command{keys: keys, changed: positiveReply, run: func(x *step, w world) { x.expire(w, options, ttl) }}
	}
}

// expire sets a deadline. A deadline that has already passed deletes the key.
func (x *step) expire(w world, options expireOptions, ttl time.Duration) {
	pos := x.positions[0]
	e := w[pos]
	if e == nil {
		x.emit(integerReply(0), w)
		return
	}
	deadline := x.clock.Plus(exactly(ttl))
	may, mayNot := options.allow(e, deadline)
	if mayNot {
		x.emit(integerReply(0), w)
	}
	if !may {
		return
	}
	if ttl <= 0 {
		x.emit(integerReply(1), x.arena.with(w, pos, nil))
	} else {
		x.emit(integerReply(1), x.arena.with(w, pos, x.arena.until(e, deadline)))
	}
}

// allow reports whether the options can accept the new deadline for e and whether they can reject
// it. Both may be true, because deadlines are intervals. A key without a TTL counts as expiring
// later than any deadline.
func (o expireOptions) allow(e *entry, deadline interval) (may, mayNot bool) {
	if o.nx && e.expires || o.xx && !e.expires || o.gt && !e.expires {
		return false, true
	}
	switch {
	case o.gt:
		return deadline.High > e.low, deadline.Low <= e.high
	case o.lt && e.expires:
		return deadline.Low < e.high, deadline.High >= e.low
	}
	return true, false
}
