package spec

import (
	"errors"
	"time"
)

// This file has the rules of cluster-failover-hints, from docs/store/connecting.md.

const (
	// HintPeriod is how long after a failover a node may give hints.
	HintPeriod = time.Minute
	// HintPause is the least time between two hints to one host for commands in one slot.
	HintPause = 2 * time.Second
)

// JudgeHint returns an error unless the next request of a session may be answered with a hint.
func (s *Session) JudgeHint(r *Request) error {
	switch {
	case r.Kind != Reads && r.Kind != Writes, r.MayGiveUp, r.Asking:
		return errors.New("a hint answers only a plain read or write")
	case !r.Alone:
		return errors.New("the command may be part of a pipeline")
	case s.inTransaction || s.watching:
		return errors.New("the client is in a transaction")
	case s.subscribed:
		return errors.New("the client is a subscriber")
	}
	return nil
}
