package replication

import (
	"slices"
	"strconv"
	"time"

	"github.com/ember-cluster/ember/core/replication/internal/health"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// This file explains the machine's decisions to the operator. Nothing in it affects a decision.

// reasons holds why the node made its latest proposals. The configuration records only the
// outcome, and by the time that is applied the cause may be gone.
type reasons struct {
	// takeover is why the node proposed itself as the primary of the next epoch.
	takeover string
	// removals are the members that it proposed to remove from the current in-sync set.
	removals []removal
}

type removal struct {
	member wire.NodeID
	reason string
}

// report passes an event to Start.Report. Fields with an empty value are omitted.
func (m *Machine) report(kind step.LogEventKind, node wire.NodeID, fields ...step.LogField) {
	if m.start.Report != nil {
		fields = slices.DeleteFunc(fields, func(f step.LogField) bool { return f.Value == "" })
		m.start.Report(step.LogEvent{Event: kind, Node: node, Details: fields})
	}
}

func reasonField(text string) step.LogField { return step.LogField{Name: "reason", Value: text} }

func numberField(name string, value uint64) step.LogField {
	return step.LogField{Name: name, Value: strconv.FormatUint(value, 10)}
}

// recordReasons notes why the node proposes an in-sync set.
func (m *Machine) recordReasons(inSync []topology.InSyncReplica) {
	if m.primary == nil {
		m.reasons.takeover = m.whyTakeOver()
		return
	}
	for _, f := range m.primary.others {
		stays := slices.ContainsFunc(inSync, func(r topology.InSyncReplica) bool { return r.Node == f.id })
		if listed, ok := m.shard.InSyncReplica(f.id); ok && !stays && m.reasons.removal(f.id) == "" {
			m.reasons.removals = append(m.reasons.removals, removal{f.id, m.whyRemove(f, listed)})
		}
	}
}

// removal returns why the node proposed to remove a member, or "" if it did not.
func (r *reasons) removal(member wire.NodeID) string {
	if i := slices.IndexFunc(r.removals, func(r removal) bool { return r.member == member }); i >= 0 {
		return r.removals[i].reason
	}
	return ""
}

func (m *Machine) whyTakeOver() string {
	switch r := &m.replica; {
	case r.takeover == takeoverOffered:
		return "the primary's disk has failed, and it handed over"
	case r.takeover == takeoverUnclean:
		return "an operator ran CLUSTER FAILOVER TAKEOVER"
	case r.yield == yieldedShortLog:
		return "the primary restarted and may have lost writes"
	case r.yield == yieldedIntact:
		return "the primary handed over"
	case r.takeover == takeoverForced:
		return "an operator ran CLUSTER FAILOVER FORCE"
	}
	return "the primary was silent for " + m.silence().Round(10*time.Millisecond).String()
}

func (m *Machine) whyRemove(f *follower, listed topology.InSyncReplica) string {
	switch {
	case !m.ownsEpoch():
		return "the primary restarted, and no in-sync member is known to have all writes"
	case f.boot > 0 && listed.Boot < f.since:
		return "it restarted and may have lost writes"
	case f.heard.fitness == Stopping:
		return "it is shutting down"
	case f.heard.fitness == Stalled:
		return "its disk has failed"
	case f.health.Stalls():
		return m.describeStall(f)
	case m.keepsFailing(f.id):
		return "it keeps failing; it rejoins after " + (health.WindowBeats * m.options.beat()).String() + " in which it has not"
	case f.lag.HasExpired():
		return "it lacked a write " + m.settings.LagTimeout.String() + " after another replica had stored it (replica-lag-timeout)"
	case m.caseOf(f).SlowsShard():
		return "it is slow, so that writes kept waiting for it; it rejoins after " + (health.WindowBeats * m.options.beat()).String() +
			" in which it is not"
	case f.catchUp != nil:
		return "the backlog no longer has the writes that it missed"
	case f.lacksEntries():
		return "it needs a full sync"
	}
	return "it lags by " + strconv.FormatUint(m.log.lag(f.match), 10) + " bytes"
}

func (m *Machine) describeStall(f *follower) string {
	why := "it did not answer for " + m.options.Lease.String()
	switch {
	case f.silent():
	case f.health.IsUnreachable():
		why = "it received no entry for " + m.options.Lease.String()
	default:
		why = "its disk synced nothing for " + f.health.DiskWait(m.clock()).String()
	}
	if f.health.IsSlow() {
		why += "; it has delayed writes before, and so is on probation"
	}
	return why
}

// reportChanges reports how the shard differs from the one in the previous configuration. It runs
// before the machine reacts, because that discards the state of the old epoch.
func (m *Machine) reportChanges(before *topology.Shard) {
	now, self := &m.shard, m.start.Self
	if now.ID == before.ID && now.Epoch == before.Epoch && now.Revision == before.Revision {
		return
	}
	defer func() { m.reasons = reasons{} }()
	epoch := numberField("epoch", now.Epoch)
	switch {
	case now.ID.IsZero():
	case now.ID != before.ID && now.Primary != self:
		m.report(step.Following, now.Primary, epoch)
	case now.ID != before.ID, now.Primary == before.Primary:
	case now.Primary == self:
		why := m.reasons.takeover
		if why == "" {
			why = "another node changed the configuration, such as a restarted primary that chose the longest log"
		}
		m.report(step.Promoted, before.Primary, epoch, reasonField(why))
	case before.Primary == self:
		m.report(step.Demoted, now.Primary, epoch, reasonField(m.whyDemoted(before)))
	default:
		m.report(step.Following, now.Primary, epoch)
	}
	if now.ID == before.ID {
		m.reportInSync(before)
	}
}

func (m *Machine) whyDemoted(before *topology.Shard) string {
	switch p := m.primary; {
	case p != nil && (p.hasYielded() || p.offers()):
		return "this node handed over"
	case p != nil && p.health.AsideFor() == health.HungDisk:
		return "this node's disk hangs"
	case p != nil && p.health.AsideFor() == health.UncommittedChange:
		return "this node could not commit a change of the in-sync set"
	case p != nil && !m.ownsEpochOf(before):
		return "this node restarted, and a replica took over"
	}
	return "a replica took over, because it did not hear this node or an operator told it to"
}

// reportInSync reports the members that have entered or left the in-sync set. The primary reports
// all of them, because only it knows why. A replica reports only itself.
func (m *Machine) reportInSync(before *topology.Shard) {
	now := &m.shard
	concerns := func(id wire.NodeID) bool { return now.Primary == m.start.Self || id == m.start.Self }
	size := numberField("in_sync_replicas", uint64(len(now.InSync)-1))
	for _, id := range before.InSync {
		if !concerns(id) || slices.Contains(now.InSync, id) {
			continue
		}
		why := m.reasons.removal(id)
		switch {
		case !slices.Contains(now.Members, id):
			why = "it has left the shard"
		case now.Primary != before.Primary:
			why = "the primary was replaced"
		case now.Primary != m.start.Self:
			why = "the primary removed it; see the primary's log"
		case why == "":
			why = "another node changed the configuration"
		}
		m.report(step.InSyncLeft, id, size, reasonField(why))
	}
	for _, id := range now.InSync {
		if concerns(id) && id != now.Primary && !slices.Contains(before.InSync, id) {
			m.report(step.InSyncJoined, id, size, reasonField("it has caught up"))
		}
	}
}

// reportPartialSync reports the position from which a replica continues.
func (m *Machine) reportPartialSync(f *follower) {
	source := step.LogField{Name: "source"}
	if f.phase == followerCatchingUp {
		source.Value = "data log"
	}
	m.report(step.PartialSync, f.id, numberField("replica_offset", f.match), numberField("offset", m.log.last().Number), source)
}

// reportFullSync reports why a replica cannot continue from the log.
func (m *Machine) reportFullSync(f *follower) {
	kind, why := step.FullSyncReplaces, "its log has diverged from the primary's"
	switch {
	case f.reported == Position{}:
		kind = step.FullSyncBegun
		why = "it has no complete copy of this shard's data"
	case m.coverage.began && f.reported.Epoch < m.coverage.sinceEpoch:
		why = "the primary began a new history, because it may have lost writes"
	case f.unreadable != "":
		why = f.unreadable
	case f.reported.Number < m.log.base.Number:
		why = "the backlog no longer has the writes that it missed"
	}
	m.report(kind, f.id, numberField("replica_offset", f.reported.Number), numberField("offset", m.log.last().Number),
		reasonField(why))
}

// reportFullSyncSent reports that a replica has acknowledged the last page of a full sync.
func (m *Machine) reportFullSyncSent(f *follower) {
	m.report(step.FullSyncSent, f.id, step.LogField{
		Name: "took", Value: (m.now - f.fullSync.began).Round(time.Millisecond).String(),
	})
}

func (m *Machine) reportFullSyncAbandoned(f *follower) {
	why := "the replica could not keep up with the writes"
	if f.silent() {
		why = "the replica did not answer for " + m.options.Lease.String()
	}
	m.report(step.FullSyncAbandoned, f.id, reasonField(why))
}

// silence returns how long a replica has not heard its primary, or since it started.
func (m *Machine) silence() time.Duration { return m.now - max(m.announcedAt, m.start.Now) }

// Backlog returns the size of the entries in memory, and the number of the mutation before them.
func (m *Machine) Backlog() (bytes, after uint64) { return m.log.bytes(), m.log.base.Number }

// InSync reports whether this node has all acknowledged writes, so that it may take over.
func (m *Machine) InSync() bool { return m.complete() }
