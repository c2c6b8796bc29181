package main

// figure names a measured quantity.
type figure string

const (
	rate            figure = "requests/s"
	processor       figure = "server CPU µs/request"
	p50             figure = "p50 ms"
	p99             figure = "p99 ms"
	residentPerKey  figure = "resident bytes/key"
	rateShare       figure = "requests/s, share"
	p99Share        figure = "p99, share"
	roundTrip       figure = "p50 µs"
	memoryShare     figure = "memory, share"
	startTime       figure = "seconds"
	moveRate        figure = "keys/s"
	longestWait     figure = "longest wait ms"
	longestIdleWait figure = "longest wait ms, nothing moves"
	longestTrip     figure = "longest round trip ms"
	slowShare       figure = "% of the slowest hundredth"
	freezeTime      figure = "freeze of a move ms"
	fullSyncRate    figure = "MB/s"
	errorReplies    figure = "error replies"
	peakDisk        figure = "peak disk MB"
	peakDiskShare   figure = "peak disk, times the data"
	peakDiskOfLimit figure = "peak disk, share of its limit"
	peakMemory      figure = "peak memory MB"
	refusedWrites   figure = "refused writes"
	loadTime        figure = "seconds until loaded"
	loadProcessor   figure = "CPU seconds until loaded"
	inSyncTime      figure = "seconds until in sync"
	failovers       figure = "failovers"
	fullSyncs       figure = "full syncs"
)

// higherIsBetter reports whether the best server has the highest value, and not the lowest.
func (f figure) higherIsBetter() bool {
	return f == rate || f == rateShare || f == moveRate || f == fullSyncRate
}
