package server

import (
	"context"
	"time"

	"github.com/ember-cluster/ember/core"
)

// memoryLimitInterval is how often the server reads the memory limit of its container.
const memoryLimitInterval = 2 * time.Second

// watchMemoryLimit reports each change of the memory limit to the node, until ctx ends.
func (s *Server) watchMemoryLimit(ctx context.Context) {
	host := &s.options.Host
	if host.MeasureMemory == nil {
		return
	}
	known := core.MemoryMeasured{Limit: host.MemoryLimit, System: host.SystemMemory}
	for {
		if measured := host.MeasureMemory(); measured != known {
			known = measured
			s.loop.mail.post(func() { s.loop.step(&measured) })
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(memoryLimitInterval):
		}
	}
}
