package engine

import (
	"context"
	"log/slog" //nolint:depguard // it logs only to Options.Logger
	"regexp"
	"time"

	"github.com/ember-cluster/ember/core/step"
)

// Stats has the fields of member.Stats and replicated.Stats.
type Stats struct {
	Slots                                       int
	Voters, LiveVoters                          int
	HasLease                                    bool
	DroppedMessages                             uint64
	InSync                                      int
	Repairs                                     uint64
	SlotsSent, SlotsReceived, SlotsStartedEmpty uint64
	BytesSent, BytesReceived                    uint64
	Failures                                    uint64
	LastFailure                                 error
	Waits                                       uint64
	WaitTime                                    time.Duration
}

// Stats returns the member's statistics. It may wait for a write to the member's disk.
func (m *Member) Stats() (stats Stats) {
	if m.do(func(p *Process) { stats = p.Stats() }) != nil {
		m.stoppedStats.Lock()
		defer m.stoppedStats.Unlock()
		return m.process.Stats()
	}
	return stats
}

// Stats is [Member.Stats].
func (p *Process) Stats() Stats {
	stats, lease := p.stats, p.lease()
	stats.Slots, stats.Voters, stats.LiveVoters = p.owned().Len(), len(p.node.State().Voters()), p.liveVoters()
	stats.HasLease, stats.DroppedMessages = lease != nil && lease.validAt(p.host.Now(), p.host.Wall()), p.counters.Dropped()
	if p.mover != nil {
		stats.Waits, stats.WaitTime = uint64(p.mover.gate.waits.Load()), time.Duration(p.mover.gate.waitTime.Load())
	}
	if r := p.replicator; r != nil && p.node.State().HasCopies(r.shard.ID) {
		stats.InSync, stats.HasLease = p.liveCopies(&r.shard), r.serving && r.isLeased()
	}
	return stats
}

// recordFailure counts and logs a failure of a move or of the service.
func (l *local) recordFailure(message string, cause error, attributes ...any) {
	l.stats.Failures++
	l.stats.LastFailure = cause
	l.logger.Warn(message, append(attributes, "cause", cause)...)
}

var logLevels = [...]slog.Level{
	step.LogDebug: slog.LevelDebug, step.LogVerbose: slog.LevelDebug, step.LogNotice: slog.LevelInfo, step.LogWarning: slog.LevelWarn,
}

// logEvent logs an event of package membership.
func (l *local) logEvent(event *step.LogEvent) {
	switch event.Event {
	case step.ClusterUp, step.ClusterDown: // they are about Redis's keys
		return
	case step.AddressConflict:
		l.logger.Warn("the member forms no cluster", "cause", errAddressTaken)
		return
	}
	var attributes []slog.Attr
	for _, field := range event.All() {
		attributes = append(attributes, slog.String(field.Name, readableAddress(withoutStoreAdvice(field.Value))))
	}
	l.logger.LogAttrs(context.Background(), logLevels[event.Event.Level()], withoutStoreAdvice(event.Event.String()), attributes...)
}

// nodeAddress matches an address in the format of CLUSTER NODES: host:port@busport[,hostname].
var nodeAddress = regexp.MustCompile(`^(\S*):\d+@(\d+)(?:,(\S*))?$`)

// readableAddress turns such an address into the member's address and its metadata. It returns any
// other text as it is.
func readableAddress(text string) string {
	parts := nodeAddress.FindStringSubmatch(text)
	if parts == nil {
		return text
	}
	address := parts[1] + ":" + parts[2]
	if metadata := decodeMetadata(parts[3]); metadata != "" {
		address += " (" + metadata + ")"
	}
	return address
}

// storeAdvice matches a last clause that names a setting, command or tool that only the store has.
var storeAdvice = regexp.MustCompile(`, or [^,]*(cluster-bus-udp|CLUSTER |embernode)[^,]*$`)

func withoutStoreAdvice(text string) string { return storeAdvice.ReplaceAllString(text, "") }
