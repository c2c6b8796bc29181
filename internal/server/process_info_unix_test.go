//go:build unix

package server

import (
	"syscall"
	"testing"
)

func TestCPUSecondsHaveSixDecimals(t *testing.T) {
	for nanoseconds, want := range map[int64]string{0: "0.000000", 42_000: "0.000042", 1234_999_999_000: "1234.999999"} {
		if got := cpuField("", syscall.NsecToTimeval(nanoseconds)).Value; got != want {
			t.Errorf("%d ns are %s, want %s", nanoseconds, got, want)
		}
	}
}
