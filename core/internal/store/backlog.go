package store

import (
	"cmp"
	"strconv"

	"github.com/ember-cluster/ember/core/step"
)

// This file applies backpressure when the disk is slower than the writes. Records stay in memory
// until they are persisted, so writers must eventually wait. The node logs a warning well before:
//
//	unpersisted bytes  0 ───────── ¼ ──────────────── Options.Unpersisted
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

// defaultUnpersisted applies if Options.Unpersisted is 0.
const defaultUnpersisted = 256 << 20

// updateBacklog reclassifies the backlog. It is called when the backlog passes its threshold and
// when records are persisted.
func (s *Store) updateBacklog() {
	limit, kept := cmp.Or(s.options.Unpersisted, defaultUnpersisted), s.log.Kept()
	before := s.backlog
	switch {
	case kept >= limit && s.log.Failure() == "":
		s.backlog = fullBacklog
	case s.backlog == fullBacklog && kept > limit/2 && s.log.Failure() == "":
	case kept >= limit/4:
		s.backlog = slowBacklog
	case kept <= limit/8:
		s.backlog = noBacklog
	}
	s.backlogThreshold = limit / 4
	if s.backlog != noBacklog {
		s.backlogThreshold = limit
	}
	if s.backlog == before {
		return
	}
	s.updateLogStatus()
	waiting := []step.LogField{{Name: "bytes", Value: strconv.Itoa(kept)}}
	switch {
	case s.backlog == fullBacklog:
		s.at.Log(step.LogEvent{Event: step.DataHeld, Details: waiting})
	case before == fullBacklog: // the host has resumed the writers
	case s.backlog == slowBacklog:
		s.at.Log(step.LogEvent{Event: step.DataSlow, Details: waiting})
	default:
		s.at.Log(step.LogEvent{Event: step.DataCaughtUp})
	}
}

// Congested reports whether other nodes must not send keys faster than the disk takes them. A
// failed log is not congested, because the keys are then at least kept in memory.
func (s *Store) Congested() bool { return s.backlog != noBacklog && s.log.Failure() == "" }
