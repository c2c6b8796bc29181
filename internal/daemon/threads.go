package daemon

import (
	"runtime"

	"github.com/ember-cluster/ember/internal/server/config"
)

// threads is how many run at one time. TLS is worked out beside the loop, which must not keep it waiting.
func threads(c *config.Config) int {
	threads := int(c.IOThreads)
	if c.Loop == config.LoopEpoll {
		threads = max(threads, minEpollThreads)
	}
	if c.TLSPort != 0 {
		threads = max(threads, min(runtime.NumCPU(), maxTLSThreads))
	}
	return threads
}

// minEpollThreads lets Go's runtime have a processor besides that of the loop. If the loop had the only one, the runtime would take it
// away whenever the loop waits, so that others could run, and watch closely for that: a tenth of all time, and more without pipelines.
const minEpollThreads = 2

// maxTLSThreads is how many threads TLS gets unless io-threads says more.
const maxTLSThreads = 4
