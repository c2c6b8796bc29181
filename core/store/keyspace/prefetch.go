//go:build amd64 || arm64

package keyspace

// prefetchEntry prefetches the cache line at address and the next one. It affects only timing,
// whatever the address.
//
//go:noescape
func prefetchEntry(address *byte)

// prefetchBucket prefetches a bucket, which is one cache line.
//
//go:noescape
func prefetchBucket(address *bucket)

// prefetchSegment prefetches the first cache line of a segment.
//
//go:noescape
func prefetchSegment(address *segment)
