package member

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
	// gifts are the calls of HandOver and Leave, in their order.
	gifts []*gift
	// balancing is the gift of Options.Balance, which never ends and comes after the others.
	balancing gift
	// backoff is how long balancing has last paused after failures.
	backoff time.Duration
	// batch is the number of slots in the next move.
	batch int
	// failed are the slots of the moves that have failed. They move last, so that a slot that cannot
	// move does not hold up the others.
	failed slots.Set
}

// A gift gives slots away in a series of moves.
type gift struct {
	// to is the target of HandOver, and rest are the slots that it has not got yet. Without a
	// target, the gift follows the plan of surplusOf.
	to   topology.NodeID
	rest slots.Set
	// avoided are the targets to which a move has failed, and err is the last such failure.
	avoided []topology.NodeID
	err     error
	// nextAt is the earliest time of the next move.
	nextAt time.Duration
	// giveUpAt is when the gift fails unless a move has succeeded. It is 0 until the gift has its turn.
	giveUpAt time.Duration
	finish   func(error)
}

const (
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

// give begins a gift.
func (m *mover) give(g *gift) {
	m.giving.gifts = append(m.giving.gifts, g)
	m.touch()
}

// finishGift reports the outcome of a gift, unless it has one or is that of Balance.
func (m *mover) finishGift(g *gift, err error) {
	if i := slices.Index(m.giving.gifts, g); i >= 0 {
		m.giving.gifts = slices.Delete(m.giving.gifts, i, i+1)
		m.touch()
		g.finish(err)
	}
}

// beginMove begins the next move, if there is one to make.
func (m *mover) beginMove() {
	switch {
	case m.outgoing != nil:
	case len(m.giving.gifts) > 0:
		m.advanceGift(m.giving.gifts[0])
	case m.p.balancer.enabled && m.p.leaving == 0:
		m.advanceBalancing(&m.giving.balancing)
	}
}

func (m *mover) advanceGift(g *gift) {
	if g.giveUpAt == 0 {
		// After a restart, the member waits for a lease before it may move anything.
		g.giveUpAt = m.now() + retryTime + 2*longestLeaseIn(m.view.state)
	}
	if g.to.IsZero() {
		m.advanceLeave(g)
		return
	}
	g.rest = g.rest.Subtract(m.slotsOf(g.to))
	target, known := m.view.state.Node(g.to)
	switch {
	case g.rest.Empty():
		m.finishGift(g, nil)
	case g.err != nil:
		m.finishGift(g, g.err)
	case !known || !g.rest.Subtract(m.holdings.owned).Empty():
		m.finishGift(g, ErrConflict)
	default:
		m.tryMove(g, target, g.rest, Slots)
	}
}

func (m *mover) advanceLeave(g *gift) {
	if m.holdings.owned.Empty() {
		// The next start of the directory drops what is left, if there is one.
		if m.holdings.stale.Empty() || m.now() < m.dropping.retryAt || m.now() >= g.giveUpAt {
			m.finishGift(g, nil)
		}
		return
	}
	target, count := m.surplus(g.avoided)
	if count == 0 {
		m.finishGift(g, cmp.Or(g.err, errNoHeir))
		return
	}
	m.tryMove(g, target, m.holdings.owned, count)
}

func (m *mover) advanceBalancing(g *gift) {
	if m.now() < g.nextAt {
		return
	}
	if target, count := m.surplus(g.avoided); count > 0 {
		m.tryMove(g, target, m.holdings.owned, count)
	} else if len(g.avoided) > 0 {
		m.giving.backoff = min(max(2*m.giving.backoff, balanceInterval), maxBackoff)
		g.avoided, g.nextAt = nil, m.now()+m.giving.backoff
	}
}

// tryMove begins a move of at most count of the wanted slots, if any of them can move now.
func (m *mover) tryMove(g *gift, target topology.Node, wanted slots.Set, count int) {
	movable := wanted.Intersect(m.servable()).Subtract(m.busy)
	for _, migration := range m.view.state.Migrations() {
		movable = movable.Subtract(migration.Slots)
	}
	switch {
	case g.giveUpAt != 0 && m.now() >= g.giveUpAt:
		m.finishGift(g, fmt.Errorf("member: none of the slots %v could move for %v: "+
			"a function of the service still runs for them, or other changes kept coming first", wanted, retryTime))
	case m.now() >= g.nextAt && !movable.Empty():
		if untried := movable.Subtract(m.giving.failed); untried.Empty() {
			m.giving.failed = m.giving.failed.Subtract(movable)
		} else {
			movable = untried
		}
		kept := lowest(movable, movable.Len()-min(count, m.giving.batch))
		m.startMove(g, target, movable.Subtract(kept))
	}
}

func (m *mover) onMoveEnded(o *outgoing, err error) {
	g := o.gift
	switch {
	case err == nil:
		g.rest, g.giveUpAt = g.rest.Subtract(o.slots), 0
		m.giving.backoff = 0
		m.p.stats.SlotsSent += uint64(o.slots.Len())
		m.p.logger.Debug("slots have moved", "slots", o.slots, "target", o.target.ID)
	case errors.Is(err, errOvertaken):
		// Two members that give slots to each other would overtake each other for ever.
		g.nextAt = m.now() + time.Duration(m.p.host.Random("member").IntN(int(2*moveInterval)))
	case errors.Is(err, ErrUnknown):
		m.finishGift(g, err)
	default:
		g.avoided = append(g.avoided, o.target.ID)
		g.err = fmt.Errorf("member: moving slots %v to %v: %w", o.slots, o.target.ID, err)
		m.giving.failed = m.giving.failed.Union(o.slots)
		m.giving.batch = 1 // the next failure should keep few requests waiting
		m.p.recordFailure("a move from this member has failed", err, "slots", o.slots.String(), "target", o.target.ID.String())
	}
}

func (m *mover) slotsOf(id topology.NodeID) slots.Set {
	shard, _ := m.view.state.ShardOf(id)
	return m.view.state.SlotsOf(shard.ID)
}

// surplus returns to which member this one should give slots next, and how many. Members that are
// not alive or are avoided keep what they have.
func (m *mover) surplus(avoided []topology.NodeID) (target topology.Node, count int) {
	state, self := m.view.state, m.p.node.ID()
	leaving := state.Draining()
	var shares []share
	for i, n := range state.Nodes() {
		if n.ID == self || m.view.Members[i].Health == Alive && !slices.Contains(avoided, n.ID) {
			leaves := slices.Contains(leaving, n.ID) || n.ID == self && m.p.leaving > 0
			shares = append(shares, share{member: n.ID, slots: m.slotsOf(n.ID).Len(), leaves: leaves})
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
	leaves bool
}

// surplusOf returns the first step of a member in the plan that gives all members that stay equal
// shares. The plan lines up the surpluses and the deficits, and matches them. Members with the same
// view thus give to different targets, and no slot moves twice.
func surplusOf(giver topology.NodeID, shares []share) (to topology.NodeID, count int) {
	total := 0
	var staying []share
	for _, s := range shares {
		if total += s.slots; !s.leaves {
			staying = append(staying, s)
		}
	}
	// Those that have most keep the remainder of the division.
	slices.SortStableFunc(staying, func(a, b share) int { return b.slots - a.slots })
	due := map[topology.NodeID]int{}
	for i, s := range staying {
		due[s.member] = (total + len(staying) - 1 - i) / len(staying)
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
