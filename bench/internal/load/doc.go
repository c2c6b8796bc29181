// Package load generates load for a server and measures the result. It is an implementation package
// and no API: its names can change in any release.
//
// [Benchmark] runs redis-benchmark, the established tool. [Generator] covers what that cannot do:
// commands on several keys of one slot, runs of a fixed duration, and open-loop load. [Cluster]
// follows redirects.
//
// redis-benchmark is a closed loop: a connection sends its next request only after the previous
// reply. A stalled server then receives fewer requests, so the requests that would have been slow
// are never sent, and the percentiles look better than what users see ("coordinated omission": Gil
// Tene, "How NOT to Measure Latency", 2015; Schroeder et al., "Open Versus Closed: A Cautionary
// Tale", NSDI 2006). The generator's open loop schedules requests as a Poisson process and measures
// latency from each request's scheduled time, even if it was sent later.
package load
