package postgres

import (
	"fmt"
	"regexp"
	"slices"
	"time"

	"github.com/ember-cluster/ember/sim/story"
)

// The buggify points of the host.
const (
	// PointOverlap holds a statement until another connection commits, or for up to longestOverlap.
	// The statement then pauses between its rows.
	PointOverlap = "overlap-transactions"
	// PointSlow makes a statement take up to longestDelay.
	PointSlow = "slow-statements"
	// PointBreakBefore and PointBreakAfter break a connection that commits a write. With the first,
	// the transaction rolls back.
	PointBreakBefore = "break-before-commit"
	PointBreakAfter  = "break-after-commit"
	// PointBreakInResult breaks a connection between two rows of a result.
	PointBreakInResult = "break-in-result"
)

// IsPoint reports whether a name is that of one of those points.
func IsPoint(name string) bool {
	return slices.Contains([]string{PointOverlap, PointSlow, PointBreakBefore, PointBreakAfter, PointBreakInResult}, name)
}

const (
	longestOverlap  = 400 * time.Millisecond
	longestDelay    = 3 * time.Second
	longestRowPause = 10 * time.Millisecond
)

// strikes reports whether a point is active now, and counts that.
func (r *relay) strikes(point string) bool {
	isActive := r.host.Point(point)
	if isActive {
		r.host.Mark(MarkPoint + point)
	}
	return isActive
}

var plannedStatement = regexp.MustCompile(`(?i)(^|; ?)(select|insert|update|delete|merge|with|table)\b`)

// isPlanned reports whether a message is likely to reach the server's executor, which is where the
// library can slow it down.
func isPlanned(m message) bool {
	return m.kind == 'B' || m.kind == 'Q' && plannedStatement.MatchString(withoutConstants(sqlOf(m)))
}

// schedule decides when and how fast the backend handles messages that have just arrived.
func (r *relay) schedule(s *session, arrived []message) {
	s.deliverAt = r.soon()
	var pace pace
	switch {
	case r.strikes(PointSlow):
		pace.delay = r.random().Duration(0, longestDelay).Round(time.Millisecond)
		r.note(s, story.Fault, fmt.Sprint("is slow for ", pace.delay, s.story.running()))
	case r.strikes(PointOverlap):
		s.deliverAt += r.random().Duration(0, longestOverlap)
		s.awaitsCommit = true
		r.note(s, story.Delay, "is held up"+s.story.running())
	default:
		return
	}
	if slices.ContainsFunc(arrived, isPlanned) {
		pace.rowPause = r.random().Duration(0, longestRowPause)
		s.pace = pace
	} else {
		s.deliverAt += pace.delay
	}
}

// beginCommit lets a commit take the time of a sync, during which its transaction keeps its locks.
func (r *relay) beginCommit(s *session) {
	s.wakeAt = r.host.Now() + r.host.DiskLatency()
	switch {
	case s.isCut:
	case r.strikes(PointBreakBefore):
		r.note(s, story.Fault, "loses its connection"+s.story.running()+", and the commit does not take effect")
		s.isRolledBack = true
		r.cut(s)
		r.terminate(s)
	case r.strikes(PointBreakAfter):
		r.note(s, story.Fault, "loses its connection"+s.story.running()+", but the server goes on with the commit")
		r.cut(s)
	}
}

// sendResult passes a turn's output to the client, unless the connection breaks on the way. rowEnds
// has the offset in output after each row.
func (r *relay) sendResult(s *session, output []byte, rowEnds []int) {
	if len(rowEnds) < 2 || s.isCut || !r.strikes(PointBreakInResult) {
		r.reply(s, output)
		return
	}
	last := r.random().IntN(len(rowEnds) - 1)
	r.note(s, story.Fault, fmt.Sprintf("loses its connection after %d of %d rows", last+1, len(rowEnds)))
	r.reply(s, output[:rowEnds[last]])
	r.cut(s)
}
