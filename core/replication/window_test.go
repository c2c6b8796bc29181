package replication

import (
	"testing"
	"time"
)

// runLink lets a primary under asynchronous replication write faster than any window allows, for 4 s.
// It returns the share of the possible bytes that the link has carried in the last second, and the
// longest time for which a message has queued.
func runLink(t *testing.T, bytesPerMs int64, roundTrip time.Duration) (percent int64, queued time.Duration) {
	const entryBytes, length = 16 << 10, 4 * time.Second
	type answer struct {
		at, stamp time.Duration
		match     uint64
	}
	m, f, _ := primaryWithLink(t)
	m.settings.Async = true
	sentAt := m.now
	m.now += roundTrip
	m.handleState(f.id, f.boot, &message{stamp: sentAt, matched: true})
	var answers []answer
	var freeAt time.Duration
	var matchBefore uint64
	entry, began := make([]byte, entryBytes), m.now
	for elapsed := time.Duration(0); elapsed < length; elapsed += time.Millisecond {
		m.now = began + elapsed
		m.primary.stamp = m.now
		for ; len(answers) > 0 && answers[0].at <= m.now; answers = answers[1:] {
			due := answers[0]
			m.handleState(f.id, f.boot, &message{stamp: due.stamp, matched: true, match: due.match, durable: due.match})
		}
		if elapsed%m.options.beat() == 0 {
			f.link.onBeat()
		}
		if elapsed == length-time.Second {
			matchBefore = f.match
		}
		for m.log.since(f.match) < uint64(m.options.Window) {
			m.Append(m.now, entry, 1)
		}
		sent := f.sent
		m.replicateTo(f)
		for number := sent + 1; number <= f.sent; number++ {
			freeAt = max(freeAt, m.now) + entryBytes*time.Millisecond/time.Duration(bytesPerMs)
			queued = max(queued, freeAt-m.now)
			answers = append(answers, answer{freeAt + roundTrip, m.now, number})
		}
	}
	possible := min(bytesPerMs*1000, int64(m.options.Window)*int64(time.Second/roundTrip))
	return 100 * int64(f.match-matchBefore) * entryBytes / possible, queued
}

func TestWindowFollowsTheLink(t *testing.T) {
	const ms = time.Millisecond
	for name, link := range map[string]struct {
		bytesPerMs int64
		roundTrip  time.Duration
	}{
		"slow": {500, ms}, "slow and distant": {500, 150 * ms},
		"fast and distant": {125_000, 150 * ms}, "fast and very distant": {125_000, 300 * ms},
	} {
		percent, queued := runLink(t, link.bytesPerMs, link.roundTrip)
		if percent < 90 || queued > 600*ms {
			t.Errorf("a link that is %s carries %d%% of what it could, and messages queue for %v", name, percent, queued)
		}
	}
}
