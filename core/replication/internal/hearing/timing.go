package hearing

import (
	"time"

	"github.com/ember-cluster/ember/core/wire"
)

// Delay is the longest that a member has taken to answer during one hearing.
type Delay struct {
	Member wire.NodeID
	Worst  time.Duration
}

// AppendReport encodes a voter's report.
func AppendReport(dst []byte, report []Delay) []byte {
	for _, delay := range report {
		dst = wire.AppendUvarint(append(dst, delay.Member[:]...), uint64(delay.Worst))
	}
	return dst
}

// DecodeReport decodes a voter's report. The error is a *wire.Error.
func DecodeReport(data []byte) (report []Delay, err error) {
	reader := wire.NewReader(data)
	for reader.Len() > 0 {
		report = append(report, Delay{Member: reader.NodeID(), Worst: time.Duration(reader.Uvarint())})
		if err := reader.Err(); err != nil {
			return nil, err
		}
	}
	return report, nil
}

// timing measures a node that is sent a message at each beat, and echoes its stamp.
type timing struct {
	id wire.NodeID
	// While waiting is set, since is the stamp of the oldest message without an answer. last is that
	// of the newest message.
	waiting     bool
	since, last time.Duration
	worst       time.Duration
	// steadyFrom is the stamp from which on each message was answered in time, or 0.
	steadyFrom time.Duration
}

func (t *timing) onSent(now time.Duration) {
	if !t.waiting {
		t.waiting = true
		t.since = now
	}
	t.last = now
}

// onAnswer ends the wait for all messages up to a stamp, so one that is lost counts until the next is
// answered.
func (t *timing) onAnswer(now, stamp, beat time.Duration) {
	if !t.waiting || stamp < t.since || stamp > t.last {
		return
	}
	isLate, followsLoss := now-stamp > 2*beat, stamp > t.since+beat/2
	if isLate {
		t.steadyFrom = 0
	} else if followsLoss || t.steadyFrom == 0 {
		t.steadyFrom = stamp
	}
	t.worst = t.delay(now)
	t.waiting = stamp < t.last
	t.since = min(stamp+beat, t.last)
}

// wait returns the age of the oldest message without an answer.
func (t *timing) wait(now time.Duration) time.Duration {
	if !t.waiting {
		return 0
	}
	return now - t.since
}

// isSteady reports whether the node has answered each message within two beats, for at least a span.
func (t *timing) isSteady(now, beat, span time.Duration) bool {
	return t.steadyFrom > 0 && now >= t.steadyFrom+span && t.wait(now) <= 2*beat
}

func (t *timing) delay(now time.Duration) time.Duration { return max(t.worst, t.wait(now)) }
