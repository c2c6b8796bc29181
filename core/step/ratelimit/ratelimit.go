package ratelimit

import "time"

// Rate allows Burst messages at once, and then one per Interval.
type Rate struct {
	Burst    int
	Interval time.Duration
}

// Limiter is the state for one kind of message. The zero value is ready to use. All calls must pass
// the same Rate, and times from one monotonic clock that are not negative.
type Limiter[T any] struct {
	// usedUntil is the time up to which the budget is spent. Each message costs one interval.
	usedUntil time.Duration
	// suppressed is the latest message that exceeded the rate, or nil.
	suppressed *T
	// dropped counts the messages that suppressed has replaced.
	dropped int
}

// Allow reports whether the message may be written now. If not, the limiter keeps it for Release,
// in place of any that it kept before.
func (l *Limiter[T]) Allow(r Rate, now time.Duration, message *T) bool {
	due, waiting := l.Due(r)
	if waiting {
		l.dropped++
	}
	if waiting || due > now {
		l.suppressed = message
		return false
	}
	l.usedUntil = max(l.usedUntil, now) + r.Interval
	return true
}

// Due returns the earliest time for the next message, and whether a suppressed one is waiting.
func (l *Limiter[T]) Due(r Rate) (at time.Duration, waiting bool) {
	return l.usedUntil - time.Duration(r.Burst-1)*r.Interval, l.suppressed != nil
}

// Release returns the suppressed message and the number of those that it has replaced. It returns
// nil if no message is due.
func (l *Limiter[T]) Release(r Rate, now time.Duration) (message *T, dropped int) {
	if due, waiting := l.Due(r); !waiting || due > now {
		return nil, 0
	}
	message, dropped = l.suppressed, l.dropped
	*l = Limiter[T]{usedUntil: max(l.usedUntil, now) + r.Interval}
	return message, dropped
}
