//go:build !linux

package server

import "errors"

func preallocate(string, int64) error { return errors.ErrUnsupported }
