package step

import "time"

// rateLimiter limits log events, separately for each kind. It allows a burst of logBurst events,
// and then one per logInterval.
//
//	!!!!!!!!!!!!!!!!!!!!····························!···········!
//	└─── logBurst ─────┘    suppressed              └ the latest one, with their count
type rateLimiter struct {
	// enabled is set if the driver accepts Log effects.
	enabled bool
	limits  [logEventKinds]eventLimit
	// nextFlush is the earliest time at which a suppressed event may be logged, or Never.
	nextFlush time.Duration
}

// eventLimit is the rate limiter's state for one kind of event.
type eventLimit struct {
	// usedUntil is the time up to which the budget is spent. Each logged event costs logInterval.
	usedUntil time.Duration
	// suppressed is the latest event that exceeded the limit, or nil.
	suppressed *LogEvent
}

const (
	logBurst    = 20
	logInterval = 10 * time.Second
)

// nextAllowed returns the earliest time at which the next event may be logged.
func (f *eventLimit) nextAllowed() time.Duration { return f.usedUntil - (logBurst-1)*logInterval }

// EnableLog sets whether the driver accepts Log effects. It must be called before the first step.
// If logging is disabled, Log does nothing.
func (c *Current) EnableLog(enabled bool) { c.enabled, c.nextFlush = enabled, Never }

// Log emits a Log effect for the operator. If the event's kind is over its rate limit, the event is
// delayed, and a later one of the same kind may replace it.
func (c *Current) Log(event LogEvent) {
	if !c.enabled {
		return
	}
	f := &c.limits[event.Event]
	if f.suppressed != nil {
		event.LeftOut = f.suppressed.LeftOut + 1
	}
	if f.suppressed != nil || f.nextAllowed() > c.Now {
		f.suppressed = &event
		c.nextFlush = min(c.nextFlush, f.nextAllowed())
		return
	}
	c.emitLog(f, &event)
}

func (c *Current) emitLog(f *eventLimit, event *LogEvent) {
	f.suppressed, f.usedUntil = nil, max(f.usedUntil, c.Now)+logInterval
	c.Emit(Effect{Kind: Log, News: event})
}

// FlushLog logs the suppressed events that the rate limit now allows.
func (c *Current) FlushLog() {
	if c.nextFlush > c.Now {
		return
	}
	c.nextFlush = Never
	for i := range c.limits {
		f := &c.limits[i]
		if f.suppressed != nil && f.nextAllowed() <= c.Now {
			c.emitLog(f, f.suppressed)
		}
		if f.suppressed != nil {
			c.nextFlush = min(c.nextFlush, f.nextAllowed())
		}
	}
}

// LogDeadline returns when FlushLog next has an event to log, or Never.
func (c *Current) LogDeadline() time.Duration { return c.nextFlush }
