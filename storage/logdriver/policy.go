package logdriver

import (
	"cmp"
	"time"
)

// Policy decides when a log is synced.
type Policy uint8

const (
	// SyncAlways syncs as soon as a record is written, unless it is lazy (Machine.AppendedLazily).
	SyncAlways Policy = iota
	// SyncEverySecond syncs after Limits.SyncInterval, or earlier after Limits.MaxUnsynced bytes.
	SyncEverySecond
	// SyncNever syncs only when a segment is full. In between it reports records as written.
	SyncNever
)

// Policies maps the values of appendfsync to policies.
var Policies = map[string]Policy{"always": SyncAlways, "everysec": SyncEverySecond, "no": SyncNever}

// Limits are the intervals and sizes that a Machine observes.
type Limits struct {
	// Under SyncEverySecond, a sync begins after SyncInterval or MaxUnsynced bytes. The byte limit
	// exists because the node keeps unsynced records in memory.
	SyncInterval time.Duration
	MaxUnsynced  int64
	// Under SyncNever, records are reported as written after ReportInterval, and a sync begins
	// after SegmentSize bytes.
	ReportInterval time.Duration
	SegmentSize    int64
	// The delay before a failed log is reopened doubles from MinRetryDelay up to MaxRetryDelay.
	MinRetryDelay, MaxRetryDelay time.Duration
}

// The server's limits.
const (
	SyncInterval   = time.Second
	MaxUnsynced    = 8 << 20
	ReportInterval = 50 * time.Millisecond
	MinRetryDelay  = time.Second
	MaxRetryDelay  = 5 * time.Second
)

// LazyDelay is how long a lazy record waits for another to share its sync. It exceeds the time in
// which a client that has its reply sends the next write.
const LazyDelay = 10 * time.Millisecond

// DefaultLimits returns the server's limits for a log with the given segment size. MaxUnsynced is
// at most one segment, because only a sync begins a new one.
func DefaultLimits(segmentSize int64) Limits {
	return Limits{
		SyncInterval: SyncInterval, MaxUnsynced: min(MaxUnsynced, cmp.Or(segmentSize, MaxUnsynced)),
		ReportInterval: ReportInterval, SegmentSize: segmentSize,
		MinRetryDelay: MinRetryDelay, MaxRetryDelay: MaxRetryDelay,
	}
}
