package health

import "time"

// Lag times a replica from the moment when another has stored an entry that it has not. The zero
// value times nothing.
type Lag struct {
	phase lagPhase
	entry uint64
	due   time.Duration
}

type lagPhase uint8

const (
	lagNone lagPhase = iota
	lagRunning
	lagExpired
)

// Begin times the replica until it has stored an entry, unless it is being timed. It gets the time
// to write the bytes up to that entry, besides the timeout.
func (l *Lag) Begin(now, timeout time.Duration, entry, bytes uint64) {
	if l.phase == lagNone {
		writeTime := time.Duration(bytes/(slowestSync/1000)) * time.Millisecond
		*l = Lag{phase: lagRunning, entry: entry, due: now + timeout + writeTime}
	}
}

// OnStored records the last entry that the replica has stored.
func (l *Lag) OnStored(entry uint64) {
	if entry >= l.entry {
		*l = Lag{}
	}
}

// Advance reports whether the lag expires now. A primary that comes late first waits a little,
// because the acknowledgement may lie unread.
func (l *Lag) Advance(now, timeout time.Duration) (expires bool) {
	switch slack := timeout / 4; {
	case l.phase != lagRunning || now < l.due:
		return false
	case now > l.due+slack:
		l.due = now + slack
		return false
	}
	l.phase = lagExpired
	return true
}

// Deadline returns when Advance must be called, if it must.
func (l *Lag) Deadline() (at time.Duration, ok bool) { return l.due, l.phase == lagRunning }

// HasExpired reports whether the replica has taken too long, and still lacks the entry.
func (l *Lag) HasExpired() bool { return l.phase == lagExpired }
