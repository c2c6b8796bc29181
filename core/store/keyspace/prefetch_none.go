//go:build !amd64 && !arm64

package keyspace

// The prefetch functions do nothing on architectures without an assembly implementation.

func prefetchEntry(*byte) {}

func prefetchBucket(*bucket) {}

func prefetchSegment(*segment) {}
