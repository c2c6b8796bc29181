package core

import (
	"cmp"
	"strconv"
)

// This file applies backpressure when the disk is slower than the writes. Records stay in memory
// until they are persisted, so writers must eventually wait. The node logs a warning well before:
//
//	unpersisted bytes  0 ───────── ¼ ──────────────── Limits.Unpersisted
//	                     normal       slow: warning    full: writes wait until half is persisted
//
// Full syncs and migrations to this node are throttled as soon as the disk is slow; see congested.

// backlog classifies the amount of unpersisted data.
type backlog uint8

const (
	noBacklog backlog = iota
	slowBacklog
	fullBacklog
)

// defaultUnpersisted applies if Limits.Unpersisted is 0.
const defaultUnpersisted = 256 << 20

// updateBacklog reclassifies the backlog. It is called when the backlog passes its threshold and
// when records are persisted.
func (n *Node) updateBacklog() {
	limit, kept := cmp.Or(n.options.Limits.Unpersisted, defaultUnpersisted), n.data.log.Kept()
	before := n.data.backlog
	switch {
	case kept >= limit && n.data.log.Failure() == "":
		n.data.backlog = fullBacklog
	case n.data.backlog == fullBacklog && kept > limit/2 && n.data.log.Failure() == "":
	case kept >= limit/4:
		n.data.backlog = slowBacklog
	case kept <= limit/8:
		n.data.backlog = noBacklog
	}
	n.data.backlogThreshold = limit / 4
	if n.data.backlog != noBacklog {
		n.data.backlogThreshold = limit
	}
	if n.data.backlog == before {
		return
	}
	n.updateGates()
	waiting := []LogField{{Name: "bytes", Value: strconv.Itoa(kept)}}
	switch {
	case n.data.backlog == fullBacklog:
		n.at.Log(LogEvent{Event: DataHeld, Details: waiting})
	case before == fullBacklog:
		n.resumePostponed()
	case n.data.backlog == slowBacklog:
		n.at.Log(LogEvent{Event: DataSlow, Details: waiting})
	default:
		n.at.Log(LogEvent{Event: DataCaughtUp})
	}
}

// congested reports whether other nodes must not send keys faster than the disk takes them. A
// failed log is not congested, because the keys are then at least kept in memory.
func (d *dataLog) congested() bool { return d.backlog != noBacklog && d.log.Failure() == "" }
