package step

import (
	"time"

	"github.com/ember-cluster/ember/core/step/ratelimit"
)

// rateLimiter limits log events to logRate, separately for each kind.
type rateLimiter struct {
	// enabled is set if the driver accepts Log effects.
	enabled bool
	limits  [logEventKinds]ratelimit.Limiter[LogEvent]
	// nextFlush is the earliest time at which a suppressed event may be logged, or Never.
	nextFlush time.Duration
}

const (
	logBurst    = 20
	logInterval = 10 * time.Second
)

func logRate() ratelimit.Rate { return ratelimit.Rate{Burst: logBurst, Interval: logInterval} }

// EnableLog sets whether the driver accepts Log effects. It must be called before the first step.
// If logging is disabled, Log does nothing.
func (c *Current) EnableLog(enabled bool) {
	c.enabled = enabled
	c.nextFlush = Never
}

// Log emits a Log effect for the operator. If the event's kind is over its rate limit, the event is
// delayed, and a later one of the same kind may replace it.
func (c *Current) Log(event LogEvent) {
	if !c.enabled {
		return
	}
	limit := &c.limits[event.Event]
	if limit.Allow(logRate(), c.Now, &event) {
		c.Emit(Effect{Kind: Log, News: &event})
		return
	}
	due, _ := limit.Due(logRate())
	c.nextFlush = min(c.nextFlush, due)
}

// FlushLog logs the suppressed events that the rate limit now allows.
func (c *Current) FlushLog() {
	if c.nextFlush > c.Now {
		return
	}
	c.nextFlush = Never
	for i := range c.limits {
		limit := &c.limits[i]
		if event, dropped := limit.Release(logRate(), c.Now); event != nil {
			event.LeftOut += dropped
			c.Emit(Effect{Kind: Log, News: event})
		}
		if due, waiting := limit.Due(logRate()); waiting {
			c.nextFlush = min(c.nextFlush, due)
		}
	}
}

// LogDeadline returns when FlushLog next has an event to log, or Never.
func (c *Current) LogDeadline() time.Duration { return c.nextFlush }
