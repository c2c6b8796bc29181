package datalog

import (
	"time"

	"github.com/ember-cluster/ember/core/step"
)

// pace decides when a Rewrite writes its next page. It follows step.Pace, but every byte of another
// record also makes the rewrite owe some bytes of pages, which are due at once. So however fast
// clients write, they add only a fraction of the rewrite's size to the log before it ends.
type pace struct {
	step.Pace
	// owed is the size of the pages that are due because of other records.
	owed int64
	// written is the log's total size up to which owed is computed.
	written uint64
}

const (
	// rewritePause is the minimum pause between pages that are not owed. It can be long, because no
	// client waits for them.
	rewritePause = 3 * time.Millisecond
	// If someone waits for the rewrite, the pause grows with the rate of commands, from
	// awaitedPause to awaitedBusyPause.
	awaitedPause, awaitedBusyPause = 200 * time.Microsecond, time.Millisecond
	// minRatio is the least number of bytes of pages that one byte of other records costs.
	minRatio = 2
	// maxStepPages bounds the owed pages that one step writes, in bytes. It is about 10 ms of work.
	maxStepPages = 4 << 20
)

// setPauses chooses the pauses between pages that are not owed.
func (p *pace) setPauses(awaited bool) {
	p.Pause = rewritePause
	if awaited {
		p.Pause = awaitedPause
		p.BusyPause = awaitedBusyPause
	}
}

// charge makes the rewrite owe ratio bytes for each byte that the log has grown since the last call
// of charge or pay.
func (p *pace) charge(written uint64, ratio int64) {
	p.owed += int64(written-p.written) * ratio
	p.written = written
}

// pay records that the rewrite's own records have brought the log to that total size.
func (p *pace) pay(written uint64) {
	p.owed = max(p.owed-int64(written-p.written), 0)
	p.written = written
}
