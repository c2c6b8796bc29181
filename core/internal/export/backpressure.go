package export

import (
	"slices"
	"strconv"
	"time"

	"github.com/ember-cluster/ember/core/step"
)

// An export keeps the old value of each key that changes before its reader has it. In a container
// that memory is limited, so an export that falls behind first gets more time, and then writes wait:
//
//	memory  0 ────── half of it ────────── allowance ──────────── limit
//	          normal       larger pieces      writes wait (Behind)   abort
//
// Only changes that cannot wait reach the limit, such as one huge transaction. Writes do not wait
// for a reader that has stopped, nor for longer than readerTimeout at a time: the export is aborted.

// Budget returns the bytes that exports may hold before writes wait, and the most that they may
// hold at all.
type Budget func() (allowance, limit int64)

const (
	// catchUpFactor enlarges the pieces of exports that have used half of their allowance.
	catchUpFactor = 4
	// A reader has stopped if it takes less than progressBytes in readerTimeout. A replica gives up
	// sooner, because its primary would otherwise take it for stalled.
	progressBytes        = 1 << 20
	readerTimeout        = 5 * time.Second
	replicaReaderTimeout = 2 * time.Second
	// slowStart is the delay of marks.SlowSnapshot.
	slowStart = 100 * time.Millisecond
)

// Memory returns the bytes that the exports hold for readers that are slower than the writes.
func (l *List) Memory() (bytes int64) {
	for _, e := range l.list {
		bytes += int64(e.snapshot.Memory())
	}
	return bytes
}

func (l *List) exceedsAllowance() bool {
	allowance, _ := l.budget()
	return l.Memory() > allowance || slices.ContainsFunc(l.list, func(e *export) bool { return e.notBefore > l.at.Now })
}

// pieceSize returns the work to do for the next piece, in bytes.
func (l *List) pieceSize() int {
	size := l.at.Scale.Of(exportPiece)
	if allowance, _ := l.budget(); l.Memory() > allowance/2 {
		return catchUpFactor * size
	}
	return size
}

// onRead records that the reader takes a piece of that much work.
func (e *export) onRead(now time.Duration, size int) {
	e.readAt = now
	e.progress += size
	if e.progress >= progressBytes {
		e.progress = 0
		e.progressAt = now
	}
}

// timeout returns when writes stop waiting for the largest export. Behind must be set.
func (l *List) timeout() time.Duration {
	e := l.largest()
	since := e.progressAt
	if !e.client.Session.Internal() { // after a failed save, the node would refuse the writes
		since = min(since, l.behindSince)
	}
	if e.onReplica {
		return since + replicaReaderTimeout
	}
	return since + readerTimeout
}

// checkBehind sets Behind if the exports have passed their allowance.
func (l *List) checkBehind() {
	if !l.Behind && l.exceedsAllowance() {
		l.Behind = true
		l.behindSince = l.at.Now
	}
}

// largest returns the export that holds the most memory. There must be one.
func (l *List) largest() *export {
	return slices.MaxFunc(l.list, func(a, b *export) int { return a.snapshot.Memory() - b.snapshot.Memory() })
}

// limitMemory aborts the exports for which waiting does not help, and updates Behind.
func (l *List) limitMemory() {
	l.checkBehind()
	_, limit := l.budget()
	for l.exceedsAllowance() && (l.Memory() > limit || l.timeout() <= l.at.Now) {
		l.abort(l.largest())
	}
	if l.Behind && !l.exceedsAllowance() {
		l.Behind = false
		l.CatchUps++
	}
}

func (l *List) abort(e *export) {
	l.at.Log(step.LogEvent{Event: step.SnapshotAborted, Details: []step.LogField{
		{Name: "bytes", Value: strconv.Itoa(e.snapshot.Memory())},
	}})
	l.clients.Abort(e.client)
	l.list = slices.DeleteFunc(l.list, func(other *export) bool { return other == e })
}
