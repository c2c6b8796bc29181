package daemon

import (
	"runtime"

	"github.com/ember-cluster/ember/internal/server/clientio"
	"github.com/ember-cluster/ember/internal/server/config"
)

// threads returns the value for GOMAXPROCS. TLS handshakes and the relay get extra threads so that
// the event loop does not delay them.
func threads(c *config.Config) int {
	threads := int(c.IOThreads)
	if c.Loop == config.LoopEpoll {
		threads = max(threads, clientio.MinEpollProcessors)
	}
	if c.UsesTLSForClients() || c.HasPrimaryPort() {
		threads = max(threads, min(runtime.NumCPU(), maxTLSThreads))
	}
	return threads
}

// maxTLSThreads is the most threads used for TLS, unless io-threads is higher.
const maxTLSThreads = 4

// ownProcessors returns server.Host.Processors. Under sim/goroutines, whose runtime has this method, all hosts
// share one processor, and a thread that waited in the kernel would stop the simulation.
func ownProcessors() int {
	if _, isSimulated := any((*runtime.Frames)(nil)).(interface{ EmberCause() int }); isSimulated {
		return 0
	}
	return runtime.GOMAXPROCS(0)
}
