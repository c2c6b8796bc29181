//go:build !linux

package wal

import "time"

// futex never sleeps on this system, so the syncer always waits on its channel.
type futex struct{}

func (*futex) sleep(<-chan struct{}, time.Duration) {}

func (*futex) wake() {}
