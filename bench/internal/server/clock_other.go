//go:build !linux

package server

import (
	"context"
	"errors"
	"time"
)

// Clock needs Linux.
func (s *Server) Clock() (time.Duration, error) { return 0, errors.ErrUnsupported }

// IdleClock needs Linux.
func (s *Server) IdleClock(context.Context) (time.Duration, error) { return s.Clock() }

// alarm needs Linux.
type alarm struct{}

func newAlarm() (alarm, error)          { return alarm{}, errors.ErrUnsupported }
func (alarm) sleep(time.Duration) error { return errors.ErrUnsupported }
func (alarm) close()                    {}
