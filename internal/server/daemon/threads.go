package daemon

import (
	"runtime"

	"github.com/ember-cluster/ember/internal/server/config"
)

// threads returns the value for GOMAXPROCS. TLS handshakes and the relay get extra threads so that
// the event loop does not delay them.
func threads(c *config.Config) int {
	threads := int(c.IOThreads)
	if c.Loop == config.LoopEpoll {
		threads = max(threads, minEpollThreads)
	}
	if c.UsesTLSForClients() || c.HasPrimaryPort() {
		threads = max(threads, min(runtime.NumCPU(), maxTLSThreads))
	}
	return threads
}

// minEpollThreads gives the Go runtime one processor in addition to the event loop's. With only
// one, the runtime would monitor the loop closely and take its processor whenever it waits, which
// costs a tenth of the CPU time, and more without pipelining.
const minEpollThreads = 2

// maxTLSThreads is the most threads used for TLS, unless io-threads is higher.
const maxTLSThreads = 4
