package replication

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/sim/cluster/internal/check/monitor"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
)

// Invariant: a member has every committed entry when it joins the in-sync set or becomes the
// primary. If no member is sure of that, the one with the longest log becomes the primary, after
// every member that may have more has answered (R7 to R9).

// restart checks a primary that has restarted and needs a new epoch.
type restart struct {
	*monitor.Monitor
	// began is when replication began, and members were the shard's members then.
	began   time.Duration
	members []wire.NodeID
	// asked is set once a restarted primary may continue with its own log: each live member has
	// answered it, or it has waited for intactWait leases, or an operator has sent TAKEOVER.
	asked bool
	// chose is set while a choice of the longest log that this node proposed may still commit.
	// longest is a position that the winner's log must reach. If the node has made several choices,
	// it is the lowest of theirs, because any of them may commit.
	chose   bool
	longest replication.Position
}

const (
	// intactWait is how many leases a primary with an intact log waits for a live member.
	intactWait = 10
	// restoredGap is a gap between boot numbers that only a restored directory has.
	restoredGap = 100
)

// checkRestartedPrimary checks a primary that does not own its epoch after each step.
func (b *restart) checkRestartedPrimary() {
	now := &b.Now
	awaited := func(id wire.NodeID) bool {
		return !b.hasHeard(id, now.Shard.Epoch) && b.Health(id) != topology.Failed && slices.Contains(now.Shard.Members, id)
	}
	b.asked = b.asked || b.Takeover || b.Clock >= b.began+intactWait*b.Limits.Lease ||
		!slices.ContainsFunc(b.members, awaited)
	before := &b.Before
	if now.End.Epoch == 0 && before.End.Epoch > 0 && before.Shard.ID == now.Shard.ID && !b.Takeover {
		b.Failf("epoch", "changed its data in the epoch of an earlier boot, and so gave up its position %v in the shard's log",
			before.End)
	}
	if b.ShardChanged() {
		// The shard has changed, and the member with the longest log may have left it, so longest
		// no longer binds the winner. An earlier choice can still commit until the epoch or the
		// revision changes.
		pending := b.chose && b.Before.Shard.Epoch == now.Shard.Epoch && b.Before.Shard.Revision == now.Shard.Revision
		b.chose = pending || b.Hit(marks.LongestLogChosen)
		b.longest = replication.Position{}
		return
	}
	if !b.Hit(marks.LongestLogChosen) {
		return
	}
	// longest is the longest log that the node has certainly heard of.
	var longest replication.Position
	if !now.Incomplete {
		longest = b.OrDump(now.End)
	}
	for _, id := range now.Shard.Members {
		p := b.Peer(id, now.Shard.Epoch)
		// The primary forgets an unsynced log if it finds that its member has failed.
		if synced := p.Last.Durable >= p.Last.Match; synced && facts.Precedes(longest, p.Last.End) {
			longest = p.Last.End
		}
		// A member's dump counts even if its answer has left it out.
		if m := b.Run.Running(id); m != nil && m.Boot() == p.Last.Boot && m.Replication() != nil && p.Last.End.Epoch == 0 {
			if dumped := m.OrDump(p.Last.End); facts.Precedes(longest, dumped) {
				longest = dumped
			}
		}
		if boot := facts.ListedBoot(&now.Shard, id); p.Last.Boot > 0 && boot > 0 && p.Last.Since <= boot {
			b.Failf("promotion", "chose the longest log, although the in-sync replica %s has lost nothing", b.Run.NameOf(id))
		}
	}
	if !b.chose || facts.Precedes(longest, b.longest) {
		b.chose = true
		b.longest = longest
	}
}

func (b *restart) hasHeard(id wire.NodeID, epoch uint64) bool {
	return id == b.ID() || b.Peer(id, epoch).Answered
}

// checkChoice checks a restarted primary at the moment when it proposes the member with the longest
// log. That may be in the step in which replication begins, so Now may be outdated.
func (b *restart) checkChoice(change *topology.Reconfigure) {
	repl := b.Replication()
	if !change.Unclean || b.Takeover || !b.Hit(marks.LongestLogChosen) || repl.Shard().ID != change.Shard {
		return
	}
	shard, began := repl.Shard(), b.began
	if repl != b.Now.Repl {
		began = b.Clock
	}
	// A dump is no log, because it may be of any age.
	hasLog := func(id wire.NodeID) bool {
		if id == b.ID() {
			return !repl.Incomplete() && repl.End().Epoch > 0
		}
		return b.Peer(id, shard.Epoch).HasLog
	}
	restored := b.Boot() >= facts.ListedBoot(shard, b.ID())+restoredGap
	mayBeOld := restored || shard.Unsynced || !slices.ContainsFunc(shard.Members, hasLog)
	for _, id := range shard.Members {
		timeout, failed := b.Settings.LongestLogTimeout, b.Health(id) == topology.Failed
		mustHear := !failed || mayBeOld || slices.Contains(shard.InSync, id)
		givenUp := failed && timeout > 0 && b.Clock >= began+timeout
		if mustHear && !givenUp && !b.hasHeard(id, shard.Epoch) {
			b.Failf("promotion", "chose the longest log without having heard %s, which may have a longer one", b.Run.NameOf(id))
		}
	}
	answer := &b.Peer(change.Primary, shard.Epoch).Last
	replacesOwnLog := change.Primary != b.ID() && hasLog(b.ID())
	if replacesOwnLog && answer.Durable < answer.Match && !change.Unsynced {
		b.Failf("promotion", "chose the log of %s, which a power loss may still shorten, and has not recorded that",
			b.Run.NameOf(change.Primary))
	}
}

// checkRenewal checks a restarted primary that proposes to continue with its log. It must not if a
// replica has applied more, because its directory is then an older copy. (R8)
func (b *restart) checkRenewal(change *topology.Reconfigure) {
	now := &b.Now
	renews := !change.Unclean && change.Primary == b.ID() && change.Epoch == now.Shard.Epoch
	restartedWithLog := now.Term > 0 && now.Epoch == 0 && now.End.Epoch > 0
	if !renews || !restartedWithLog {
		return
	}
	for _, id := range now.Shard.Members {
		if applied := b.Peer(id, now.Shard.Epoch).Last.Applied; facts.Precedes(now.End, applied) {
			b.Failf("intact log", "continues as the primary at %v, although %s has answered that it has applied %v",
				now.End, b.Run.NameOf(id), applied)
		}
	}
}

// checkChange checks a change of a shard when the first node applies it.
func (c *cluster) checkChange(change *monitor.ShardChange) {
	h, was, shard := change.History, &change.Was, &change.History.Newest
	promoted := facts.Promotes(was, shard)
	if reconfigure, ok := change.Command.(topology.Reconfigure); promoted && ok && was.Revision > 0 {
		c.checkPromoted(&reconfigure, was, h)
	}
	for _, id := range shard.InSync {
		m := c.replicating(id, facts.ListedBoot(shard, id))
		joins := !slices.Contains(was.InSync, id) && id != shard.Primary
		switch {
		case m == nil || m.History != h || !m.Trusted():
		case !joins && !(promoted && id == shard.Primary):
		case (m.Now.Incomplete && joins) || !h.Contains(m.Now.End, h.MustSurvive):
			m.Failf("promotion",
				"joined the in-sync set or became the primary in epoch %d, but its log ends at %v and lacks the committed entry %v",
				shard.Epoch, m.Now.End, h.MustSurvive)
		case joins && !m.replica.fullSyncOnDisk():
			m.Failf("stored entry", "joined the in-sync set before its full sync was on its disk")
		}
	}
}

// replicating returns a boot of a node that replicates, or nil if that boot has ended.
func (c *cluster) replicating(id wire.NodeID, boot uint64) *primary {
	if m := c.Running(id); m != nil && m.Boot() == boot && m.Now.Repl != nil {
		return c.primaries[m.Index]
	}
	return nil
}

// checkPromoted checks the grounds on which a change gives a shard a new primary, or a new boot of
// the same one.
func (c *cluster) checkPromoted(change *topology.Reconfigure, was *topology.Shard, h *monitor.ShardHistory) {
	at := slices.IndexFunc(change.InSync, func(listed topology.InSyncReplica) bool {
		return listed.Node == change.Primary
	})
	m := c.replicating(change.Primary, change.InSync[at].Boot)
	if m == nil || m.History != h {
		return
	}
	if !change.Unclean {
		if listed := facts.ListedBoot(was, change.Primary); change.Since > listed {
			m.Failf("promotion", "continues as the primary as if nothing were lost, although it may have lost entries since boot %d",
				listed)
		} else if change.Primary == was.Primary && !m.restart.asked {
			m.Failf("promotion", "continues as the primary after a restart without having asked its replicas where their logs end")
		}
		return
	}
	old := c.Running(was.Primary)
	if old == nil || old.Now.Epoch > 0 || m.Takeover {
		return
	}
	a := &c.primaries[old.Index].restart
	if a.chose && a.longest.Epoch > 0 && facts.Precedes(m.OrDump(m.Now.End), a.longest) {
		m.Failf("promotion", "was chosen for the longest log, but its log ends at %v and another at %v",
			m.Now.End, a.longest)
	}
}
