package server

import (
	"context"
	"time"

	"github.com/ember-cluster/ember/internal/seal"
)

// refusalInterval is how often rejected bus messages are logged.
const refusalInterval = 10 * time.Second

// watchBus logs the messages that a protected bus rejects, so that an operator can spot a node with
// a wrong or missing secret or certificate. It runs in its own goroutine until ctx ends.
func (s *Server) watchBus(ctx context.Context) {
	bus := s.loop.bus
	if len(bus.sealed) == 0 && bus.tls.Load() == nil {
		return
	}
	tick := time.NewTicker(refusalInterval)
	defer tick.Stop()
	var before seal.Counters
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
			now := bus.refusals()
			if report := reportRefusals(&before, &now); report != nil {
				s.log.Warn("rejected messages on the cluster port", report...)
			}
			before = now
			if last := bus.lastTLSFailure.Swap(nil); last != nil {
				s.log.Warn("TLS between nodes has failed", "peer", last.peer.String(), "error", last.err, "total", bus.tlsFailures.Load())
			}
		}
	}
}

// reportRefusals returns log attributes for the rejections between before and now, or nil if there
// were none. It skips the kinds that an ordinary peer restart causes.
func reportRefusals(before, now *seal.Counters) (report []any) {
	for kind := range now {
		if count := now[kind] - before[kind]; count > 0 && !followsRestart(seal.Kind(kind)) {
			report = append(report, seal.Kind(kind).Word(), count)
		}
	}
	return report
}

// followsRestart reports whether an ordinary restart of a node causes rejections of a kind. A
// starting node reflects messages if it is among its own seed peers.
func followsRestart(kind seal.Kind) bool {
	return kind == seal.StaleSession || kind == seal.Truncated || kind == seal.Unsolicited || kind == seal.Reflected
}
