package engine

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
)

// giving decides which slots a member with State moves next, and where. Such a member only ever
// gives slots away, because their state must come from it.
type giving struct {
	// handovers are the calls of HandOver and Leave, in their order.
	handovers []*handover
	// balancing is the handover of Options.Balance, which never ends and comes after the others.
	balancing handover
	// backoff is how long balancing has last paused after failures.
	backoff time.Duration
	// batch is the number of slots in the next move.
	batch int
	// suspects are the slots that have caused a move to end early, and delayed are the other slots of
	// such moves. The delayed slots move after the untried ones, and the suspects last, so that a
	// slot that cannot move does not hold up the others.
	delayed, suspects slots.Set
}

// A handover gives slots away in a series of moves.
type handover struct {
	// to is the target of HandOver, and rest are the slots that it has not got yet. Without a
	// target, the handover follows the plan of surplusOf.
	to   topology.NodeID
	rest slots.Set
	// avoided are the targets that the handover has given up on, and err is the last failure of a move.
	avoided []topology.NodeID
	err     error
	// setbacks has an entry for each target to which a move has failed because of its slots.
	setbacks map[topology.NodeID]setback
	// nextAt is the earliest time of the next move.
	nextAt time.Duration
	// giveUpAt is when the handover fails unless a move has succeeded. It is 0 until the handover has its turn.
	giveUpAt time.Duration
	finish   func(error)
}

// A setback records the moves to one target that have failed because of their slots.
type setback struct {
	// slots are not offered to the target again.
	slots slots.Set
	// strikes counts the failures since the last success. Many show that the cause is not the slots.
	strikes int
}

const (
	// maxStrikes is the number of strikes after which a handover avoids a target. A failure by a timeout
	// counts as timeoutStrikes, because it takes so long.
	maxStrikes, timeoutStrikes = 8, 4
	// firstDrain is how long a move of untried slots waits for their requests, and secondDrain how
	// long one of delayed slots does. New requests for all of the move's slots wait meanwhile.
	firstDrain, secondDrain = 200 * time.Millisecond, 800 * time.Millisecond
	// manySuspects is the number of suspects from which slow requests count as common.
	manySuspects = 128
	// firstBatch and maxBatch bound the slots in a move.
	firstBatch, maxBatch = 4, 256
	// copyTime is how long the copying in a move should take, in addition to outgoing.overhead.
	copyTime = 10 * time.Millisecond
	// maxBackoff bounds how long balancing pauses after failures.
	maxBackoff = time.Minute
)

// resizeBatch sizes the next move by the last. Requests wait for a whole move, but each move costs
// two commits, so it should be neither large nor small.
func (g *giving) resizeBatch(count int, took, overhead time.Duration) {
	fitting := int64(count) * int64(copyTime+overhead) / int64(max(took, 1))
	g.batch = int(max(1, min(fitting, int64(2*g.batch), maxBatch)))
}

// give begins a handover.
func (m *mover) give(h *handover) {
	m.giving.handovers = append(m.giving.handovers, h)
	m.touch()
}

// finishHandover reports the outcome of a handover, unless it has one or is that of Balance.
func (m *mover) finishHandover(h *handover, err error) {
	if i := slices.Index(m.giving.handovers, h); i >= 0 {
		m.giving.handovers = slices.Delete(m.giving.handovers, i, i+1)
		m.touch()
		h.finish(err)
	}
}

// beginMove begins the next move, if there is one to make.
func (m *mover) beginMove() {
	switch {
	case m.outgoing != nil:
	case len(m.giving.handovers) > 0:
		m.advanceHandover(m.giving.handovers[0])
	case m.shard != nil, (m.balances || m.local.weight == 0) && m.local.leaving == 0:
		m.advanceBalancing(&m.giving.balancing)
	}
}

func (m *mover) advanceHandover(h *handover) {
	if h.giveUpAt == 0 {
		// After a restart, the member waits for a lease before it may move anything.
		h.giveUpAt = m.now() + retryTime + 2*longestLeaseIn(m.view.state)
	}
	if h.to.IsZero() {
		m.advanceLeave(h)
		return
	}
	h.rest = h.rest.Subtract(m.slotsOf(h.to))
	target, known := m.view.state.Node(h.to)
	switch {
	case h.rest.Empty():
		m.finishHandover(h, nil)
	case len(h.avoided) > 0:
		m.finishHandover(h, h.err)
	case !known || !h.rest.Subtract(m.holdings.owned).Empty():
		m.finishHandover(h, ErrConflict)
	default:
		m.tryMove(h, target, h.rest, Slots)
	}
}

func (m *mover) advanceLeave(h *handover) {
	if m.holdings.owned.Empty() {
		// The next start of the directory drops what is left, if there is one.
		dropped := m.holdings.stale.Subtract(m.dropping.resting).Empty()
		if dropped || m.now() < m.dropping.pausedUntil || m.now() >= h.giveUpAt {
			m.finishHandover(h, nil)
		}
		return
	}
	target, count := m.plan(h.avoided)
	if count == 0 {
		m.finishHandover(h, cmp.Or(h.err, errNoHeir))
		return
	}
	m.tryMove(h, target, m.holdings.owned, count)
}

func (m *mover) advanceBalancing(h *handover) {
	if m.now() < h.nextAt {
		return
	}
	if target, count := m.plan(h.avoided); count > 0 {
		m.tryMove(h, target, m.holdings.owned, count)
		return
	}
	if h.setbacks = nil; len(h.avoided) > 0 {
		m.giving.backoff = min(max(2*m.giving.backoff, balanceInterval), maxBackoff)
		h.avoided, h.nextAt = nil, m.now()+m.giving.backoff
	}
}

// tryMove begins a move of at most count of the wanted slots, if any of them can move now.
func (m *mover) tryMove(h *handover, target topology.Node, wanted slots.Set, count int) {
	earlier := h.setbacks[target.ID]
	offerable := wanted.Subtract(earlier.slots)
	movable := offerable.Intersect(m.servable()).Subtract(m.busy)
	switch {
	case offerable.Empty() || earlier.strikes >= maxStrikes:
		h.avoided = append(h.avoided, target.ID)
		m.touch()
		return
	case h.giveUpAt != 0 && m.now() >= h.giveUpAt:
		m.finishHandover(h, errors.Join(h.err, fmt.Errorf("member: none of the slots %v could move for %v: "+
			"a function of the service still runs for them, or other changes kept coming first", wanted, retryTime)))
		return
	}
	// The next slots may still be in the migration of a move that has ended early. They are waited
	// for, because a move of suspects could take the whole timeout.
	next, drainLimit := m.giving.nextInLine(movable)
	// If slow requests are common, nearly every move would give way. So the moves wait for them,
	// unless one has waited in vain.
	if movable.Intersect(m.giving.suspects).Len() >= manySuspects && len(h.setbacks) == 0 {
		next, drainLimit = movable, 0
	}
	for _, migration := range m.view.state.Migrations() {
		next = next.Subtract(migration.Slots)
	}
	if m.now() < h.nextAt || next.Empty() {
		return
	}
	if wanted.Len() == 1 { // there is no other slot to give way to
		drainLimit = 0
	}
	if earlier.strikes > 1 { // the neighbours of a bad slot may be bad too
		next = lowest(next, 1+m.local.host.Random("member").IntN(next.Len()))
	}
	kept := lowest(next, next.Len()-min(count, m.giving.batch))
	m.startMove(h, target, next.Subtract(kept), drainLimit)
}

// nextInLine returns those of some slots that should move first, and the drainLimit of their move.
func (g *giving) nextInLine(set slots.Set) (next slots.Set, drainLimit time.Duration) {
	unsuspected := set.Subtract(g.suspects)
	if untried := unsuspected.Subtract(g.delayed); !untried.Empty() {
		return untried, firstDrain
	}
	if !unsuspected.Empty() {
		return unsuspected, secondDrain
	}
	return set, 0
}

func (m *mover) onMoveEnded(o *outgoing, err error) {
	h, giving := o.handover, &m.giving
	switch {
	case err == nil:
		h.rest, h.giveUpAt = h.rest.Subtract(o.slots), 0
		if earlier, known := h.setbacks[o.target.ID]; known {
			h.setbacks[o.target.ID] = setback{slots: earlier.slots}
		}
		giving.backoff = 0
		giving.delayed, giving.suspects = giving.delayed.Subtract(o.slots), giving.suspects.Subtract(o.slots)
		m.local.stats.SlotsSent += uint64(o.slots.Len())
		m.local.logger.Debug("slots have moved", "slots", o.slots, "target", o.target.ID)
	case errors.Is(err, errOvertaken):
		// Two members that give slots to each other would overtake each other for ever.
		h.nextAt = m.now() + time.Duration(m.local.host.Random("member").IntN(int(2*moveInterval)))
	case errors.Is(err, errSlowRequest):
		// A slot that is delayed again becomes a suspect too, or it would never move in a service
		// whose requests are all slow.
		giving.suspects = giving.suspects.Union(o.culprits).Union(giving.delayed.Intersect(o.slots))
		giving.delayed = giving.delayed.Union(o.slots)
		h.giveUpAt = 0 // each slot gives way at most twice, so this is progress
		m.local.logger.Debug("slots with slow requests will move last", "slots", o.culprits)
	case errors.Is(err, ErrUnknown):
		m.finishHandover(h, err)
	default:
		m.onMoveFailed(o, err)
	}
}

// onMoveFailed sets aside the slots that have caused a failure, or else the target.
func (m *mover) onMoveFailed(o *outgoing, err error) {
	h, giving := o.handover, &m.giving
	h.err = fmt.Errorf("member: moving slots %v to %v: %w", o.slots, o.target.ID, err)
	m.local.recordFailure("a move from this member has failed", err, "slots", o.slots.String(), "target", o.target.ID.String())
	if o.phase != draining {
		giving.batch = 1 // the next failure should keep few requests waiting
	}
	if o.culprits.Empty() {
		h.avoided = append(h.avoided, o.target.ID)
		giving.delayed = giving.delayed.Union(o.slots)
		return
	}
	giving.suspects = giving.suspects.Union(o.culprits)
	strikes := 1
	if m.now()-o.phaseAt >= m.service.Timeout {
		strikes = timeoutStrikes
	}
	if h.setbacks == nil {
		h.setbacks = map[topology.NodeID]setback{}
	}
	earlier := h.setbacks[o.target.ID]
	h.setbacks[o.target.ID] = setback{slots: earlier.slots.Union(o.culprits), strikes: earlier.strikes + strikes}
}

func (m *mover) slotsOf(id topology.NodeID) slots.Set {
	shard, _ := m.view.state.ShardOf(id)
	return m.view.state.SlotsOf(shard.ID)
}

// surplus is the plan without Options.Replicas. Members that are not alive keep what they have.
func (m *mover) surplus(avoided []topology.NodeID) (target topology.Node, count int) {
	state, self := m.view.state, m.local.node.ID()
	leaving := state.Draining()
	var members []topology.Node
	for i, n := range state.Nodes() {
		if n.ID == self || m.view.Members[i].Health == Alive {
			members = append(members, n)
		}
	}
	var shares []share
	for _, n := range members {
		id, weight := n.ID, weightOf(n)
		if slices.Contains(leaving, id) || id == self && m.local.leaving > 0 {
			weight = 0
		}
		if !slices.Contains(avoided, id) {
			shares = append(shares, share{member: id, slots: m.slotsOf(id).Len(), weight: weight})
		}
	}
	to, count := surplusOf(self, shares)
	target, _ = state.Node(to)
	return target, count
}

// A share is a member's part in a plan.
type share struct {
	member topology.NodeID
	slots  int
	// weight is 0 for a member that is leaving.
	weight int
}

// surplusOf returns the first step of a member in the plan that divides the slots by the members'
// weights. The plan lines up the surpluses and the deficits, and matches them. Members with the same
// view thus give to different targets, and no slot moves twice.
func surplusOf(giver topology.NodeID, shares []share) (to topology.NodeID, count int) {
	total, totalWeight := 0, 0
	for _, s := range shares {
		total, totalWeight = total+s.slots, totalWeight+s.weight
	}
	staying := slices.DeleteFunc(slices.Clone(shares), func(s share) bool { return s.weight == 0 })
	due, remainder := map[topology.NodeID]int{}, total
	for _, s := range staying {
		due[s.member] = total * s.weight / totalWeight
		remainder -= due[s.member]
	}
	// Those that are furthest above their share keep the remainder of the division.
	slices.SortStableFunc(staying, func(a, b share) int { return (b.slots - due[b.member]) - (a.slots - due[a.member]) })
	for _, s := range staying[:min(remainder, len(staying))] {
		due[s.member]++
	}
	earlier := 0 // the surplus of the members before the giver
	for _, s := range shares {
		if count = max(0, s.slots-due[s.member]); s.member == giver {
			break
		}
		earlier += count
	}
	for _, s := range shares {
		deficit := max(0, due[s.member]-s.slots)
		if deficit > earlier {
			return s.member, min(count, deficit-earlier)
		}
		earlier -= deficit
	}
	return to, 0
}
