//go:build !linux

package realnodetest

import (
	"errors"
	"testing"
)

func mountSmallDisk(string, int64) error { return errors.ErrUnsupported }

func resizeDisk(*testing.T, string, int64) {}

func unmountDisk(*testing.T, string) {}
