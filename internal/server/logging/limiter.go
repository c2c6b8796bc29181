package logging

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/ember-cluster/ember/core/step/ratelimit"
)

// messageRate applies to each message text separately.
var messageRate = ratelimit.Rate{Burst: 50, Interval: time.Second}

// Limiter is a handler that prevents floods, as when a thousand clients are closed for the same
// reason. A record that stands for others has their number in left_out. Debug records all pass.
type Limiter struct {
	slog.Handler
	origin time.Time

	// mutex guards the fields below.
	mutex sync.Mutex
	// limits is keyed by message text, which is constant, so the map is bounded. Close sets it to
	// nil.
	limits map[string]*messageLimit
}

type messageLimit struct {
	ratelimit.Limiter[slog.Record]
	// timer releases the suppressed record. It is nil if there is none.
	timer *time.Timer
}

// NewLimiter returns a limiter that passes records to next.
func NewLimiter(next slog.Handler) *Limiter {
	return &Limiter{Handler: next, origin: time.Now(), limits: map[string]*messageLimit{}}
}

// Handle implements slog.Handler.
func (l *Limiter) Handle(ctx context.Context, record slog.Record) error {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if record.Level < slog.LevelInfo || l.limits == nil {
		return l.Handler.Handle(ctx, record)
	}
	limit := l.limits[record.Message]
	if limit == nil {
		limit = &messageLimit{}
		l.limits[record.Message] = limit
	}
	now, kept := time.Since(l.origin), record.Clone()
	if limit.Allow(messageRate, now, &kept) {
		return l.Handler.Handle(ctx, record)
	}
	if limit.timer == nil {
		due, _ := limit.Due(messageRate)
		limit.timer = time.AfterFunc(due-now, func() {
			l.mutex.Lock()
			defer l.mutex.Unlock()
			l.release(limit)
		})
	}
	return nil
}

// release writes the suppressed record, if there is one, even before it is due.
func (l *Limiter) release(limit *messageLimit) {
	due, _ := limit.Due(messageRate)
	record, dropped := limit.Release(messageRate, max(due, time.Since(l.origin)))
	if record == nil {
		return
	}
	limit.timer.Stop()
	limit.timer = nil
	if dropped > 0 {
		record.AddAttrs(slog.Int("left_out", dropped))
	}
	_ = l.Handler.Handle(context.Background(), *record) // there is nowhere to report an error
}

// Close writes the suppressed records and stops the timers. Later records all pass.
func (l *Limiter) Close() {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	for _, limit := range l.limits {
		l.release(limit)
	}
	l.limits = nil
}
