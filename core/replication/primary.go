package replication

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// office is what a node does as the primary, in one epoch.
type office struct {
	// owned says that the epoch was given to this start of the node. If it wasn't, others may have entries of it that this node has lost: then nobody is told
	// anything before there is a new epoch.
	owned bool
	// from is when it may begin to serve, and tail the number of the last effect that it took over: it serves once that is committed. (R6)
	from time.Duration
	tail uint64
	// origin is the position behind which the history of the epoch begins.
	origin Position
	// others are the other members, sorted.
	others []*follower
	// adding are the copies whose addition was proposed under the present revision: they count until another one is in force. (R2)
	adding []topology.Copy
	// forced is set when an operator has told a restarted primary not to wait for other members.
	forced bool
	// applyWanted is set while a client waits for replicas to apply entries.
	applyWanted bool
	// proposing says that a change is under way.
	proposing bool
	// beatAt is when the next beacon is due. Asked says that somebody waits for an answer to one sooner.
	beatAt time.Duration
	asked  bool
	// unheard counts the beats in which it has heard nobody, neither those who count nor the group, which would have let it go on without them.
	unheard int
	// assured says that a decision on the set has come since everybody who counts fell silent.
	assured bool
	// stamp is the latest that a message had. Whoever asks for an answer gets one to a later stamp, whatever the clock does meanwhile.
	stamp time.Duration
	// syncWanted is up to where somebody wants to know that the replicas' disks have the log, 0 if nobody does.
	syncWanted uint64
	// copies counts the copies that were begun.
	copies uint64
	// held says that so much is not committed that writes must wait.
	held bool
	// successor is who is to take over at the wish of an operator, if there is such a wish, which is given up at giveUpAt. Yielded says that the successor was
	// told to. What members have promised on beacons up to returned is void since.
	successor wire.NodeID
	giveUpAt  time.Duration
	yielded   bool
	returned  time.Duration
}

const (
	// steadyBeats is for how many beats a replica must keep up before it is taken into the set, so that one which is slow now and then does not come and go.
	steadyBeats = 2
	// handoverBeats is how long a coordinated failover may take before it is given up, in beats.
	handoverBeats = 5 * beats
	// A primary that hears nobody speaks for speakingBeats, and is silent for the rest of callingBeats.
	speakingBeats = beats
	callingBeats  = 10 * beats
)

// takeOffice makes this node the primary of a new epoch. Before is its shard in the configuration that it knew last.
func (m *Machine) takeOffice(before *topology.Shard) {
	own, _ := m.shard.CopyOf(m.start.Self)
	m.void = m.void && m.shard.Revision > 0 // a node that is on its own starts afresh
	o := &office{owned: m.shard.Revision > 0 && own.Boot == m.start.Boot && !m.void, from: m.promised + m.options.Grace, beatAt: m.now, returned: longAgo}
	m.apply(m.log.last().Number) // commands need the whole
	first := m.shard.Revision == 0 || before.Revision == 0 && before.Primary == m.start.Self
	if first {
		m.committed = m.log.last().Number // there has never been a replica that could lack it
	}
	// Another epoch of the same start: nobody else has served, so nothing has to be made sure of anew.
	serving := m.office != nil
	continues := serving && m.Serves()
	m.leaveOffice()
	m.office, o.origin = o, m.log.last()
	copied, ok := before.CopyOf(m.start.Self)
	switch {
	case !o.owned:
	case !ok || copied.Boot < m.start.Since || m.log.last().Epoch == 0:
		m.beginHistory()
	case !continues:
		m.beginEpoch()
	}
	switch {
	case continues:
		o.from, o.tail = longAgo, m.committed
	case first:
		o.tail = m.committed
		if !serving { // else it has been the only one, and goes on
			m.tenure++
		}
	default:
		o.tail = m.log.last().Number
		m.tenure++
	}
	m.meet()
	m.commit()
}

// beginEpoch adds an entry without effects. Who has it has cut off what this node lacks: else that could come back with a later primary, behind reads that this one
// has answered without it. (R6)
func (m *Machine) beginEpoch() {
	e := Entry{Position: Position{Epoch: m.shard.Epoch, Number: m.log.last().Number + 1}}
	m.node.Keep(m.log.last(), e)
	m.log.append(e)
	m.applied = e.Position
}

// beginHistory does so too, and forgets what was before. Others may have been at positions with the same numbers, and with other data, so nothing of that can be sent
// to anybody.
func (m *Machine) beginHistory() {
	m.coverage = coverage{sinceEpoch: m.shard.Epoch, fork: m.log.last()}
	m.beginEpoch()
	m.log.reset(m.applied)
}

// leaveOffice ends what the node does as the primary. Its data have all that it has executed, also what was not committed. (R4)
func (m *Machine) leaveOffice() {
	if m.office == nil {
		return
	}
	for _, f := range m.office.others {
		f.stopCopy()
	}
	m.office = nil
}

// meet takes over who the other members are.
func (m *Machine) meet() {
	o := m.office
	var others []*follower
	for _, id := range m.shard.Members {
		if id == m.start.Self {
			continue
		}
		if f := o.follower(id); f != nil {
			others = append(others, f)
		} else {
			others = append(others, &follower{id: id, confirmed: longAgo})
			o.beatAt = m.now
		}
	}
	for _, f := range o.others {
		if !slices.Contains(m.shard.Members, f.id) {
			f.stopCopy()
		}
	}
	o.others = others
}

func (o *office) follower(id wire.NodeID) *follower {
	for _, f := range o.others {
		if f.id == id {
			return f
		}
	}
	return nil
}

// counted returns the copy that a member has, if the primary must reckon with it: it may be in the set, or come into it at any moment.
func (m *Machine) counted(id wire.NodeID) (topology.Copy, bool) {
	if copied, ok := m.shard.CopyOf(id); ok {
		return copied, true
	}
	for _, copied := range m.office.adding {
		if copied.Node == id {
			return copied, true
		}
	}
	return topology.Copy{}, false
}

// Counts reports whether others must have an effect before it is committed.
func (m *Machine) Counts() bool {
	return m.office != nil && (!m.alone() || slices.ContainsFunc(m.office.others, func(f *follower) bool { return f.awaited }))
}

// alone reports whether nobody else can become the primary, so that neither a lease nor anybody's acknowledgement is needed.
func (m *Machine) alone() bool { return len(m.shard.InSync) == 1 && len(m.office.adding) == 0 }

// entitled reports whether this start of the node may act as the primary at all. In an epoch of an earlier start it may not, also if it seems to be alone: what it
// proposed then may still be decided, and put somebody into the set. A shard that was never replicated has nobody.
func (m *Machine) entitled() bool { return m.office.owned || m.shard.Revision == 0 }

// Append adds the effects of a Step, which this node has executed as the primary and applied to its data: so many effects, as these bytes, which are copied.
// It returns the position behind them. What shows them must wait until that is committed.
func (m *Machine) Append(now time.Duration, data []byte, effects uint64) Position {
	m.now = now
	p := Position{Number: m.log.last().Number + effects}
	if m.office.owned {
		p.Epoch = m.shard.Epoch
		m.log.append(Entry{p, data})
	} else {
		m.log.reset(p)
	}
	m.applied = p
	if m.alone() {
		m.commit()
	}
	return p
}

// commit finds out what is committed: what all have who count, if they are enough. (R2)
func (m *Machine) commit() {
	o := m.office
	if m.now < o.from || len(m.shard.InSync) < m.options.Minimum || !m.entitled() || m.silenced && !m.alone() {
		return
	}
	to := m.kept(m.log.last().Number)
	for _, f := range o.others {
		copied, counts := m.counted(f.id)
		if counts && (!f.agrees || copied.Boot < f.since) { // R8: it has lost what it had said to have, so its word does not count until it is out of the set
			return
		}
		if counts || f.awaited {
			to = min(to, f.kept)
		}
	}
	if to > m.committed {
		m.committed = to
		m.trim()
	}
}

// Serves reports whether the node may execute commands. Reads must be confirmed beside that: see Leased.
func (m *Machine) Serves() bool {
	o := m.office
	return o != nil && m.now >= o.from && m.committed >= o.tail && m.entitled()
}

// Leased reports whether no other member can have served until now. A read may be answered if that is so after it was executed, or at the time of the same
// Step.
func (m *Machine) Leased(now time.Duration) bool {
	m.now = now
	return m.Serves() && (m.alone() || now < m.Confirmed()+m.options.Lease)
}

// Confirmed returns an instant up to which surely no other member has served, whatever the clocks do. A read that was executed before it may be answered:
// this is what a reader waits for who does not trust clocks. Confirm makes it come sooner.
func (m *Machine) Confirmed() time.Duration {
	o := m.office
	if o == nil {
		return longAgo
	}
	confirmed := max(m.now, o.stamp)
	for _, f := range o.others {
		if f.confirmed < confirmed {
			if _, counts := m.counted(f.id); counts {
				confirmed = f.confirmed
			}
		}
	}
	if confirmed <= o.returned {
		return longAgo
	}
	return confirmed
}

// Doubt gives up the lease: the clock may have stood still, and others may have served meanwhile. It is back with the next answers.
func (m *Machine) Doubt(now time.Duration) {
	if m.office != nil {
		m.office.returned, m.office.asked = max(now, m.office.stamp), true
	}
}

// Confirm has a beacon sent at the end of this Step. What was read until then may be answered once Confirms is true of what it returns.
func (m *Machine) Confirm() (read time.Duration) {
	if m.office == nil {
		return 1
	}
	m.office.asked = true
	return max(m.office.stamp, 1)
}

// Confirms reports whether surely no other member had served when something was read, whatever the clocks do.
func (m *Machine) Confirms(read time.Duration) bool {
	return m.office != nil && (m.alone() || m.Confirmed() > read)
}

// Held reports whether writes must wait: for replicas that lag, or for a successor.
func (m *Machine) Held() bool {
	o := m.office
	if o == nil {
		return false
	}
	switch uncommitted := m.log.since(m.committed); {
	case uncommitted > 2*m.options.Lag:
		o.held = true
	case uncommitted <= m.options.Lag:
		o.held = false
	}
	return o.held || !o.successor.IsZero()
}

// Enough reports whether as many members are in sync, and heard, as must have a write, and as the caller wants. Without them it might never be committed.
func (m *Machine) Enough(wanted int) bool {
	heard := len(m.shard.InSync)
	if o := m.office; o != nil && max(wanted, m.options.Minimum) > 1 {
		for _, f := range o.others {
			if _, inSync := m.shard.CopyOf(f.id); inSync && f.silent() {
				heard--
			}
		}
	}
	return heard >= max(wanted, m.options.Minimum)
}

// serve does what is due for the primary.
func (m *Machine) serve() {
	o := m.office
	if o.asked {
		o.stamp++
	}
	o.stamp = max(o.stamp, m.now, noAnswer+1)
	if m.now >= o.beatAt {
		o.beatAt = m.now + m.options.beat()
		m.beat()
		m.sendBeacons()
		m.reform()
	} else {
		if o.asked {
			m.sendBeacons()
		}
		if o.assured {
			m.reform()
		}
	}
	if o.owned {
		for _, f := range o.others {
			m.feed(f)
		}
	}
	m.commit()
	m.announceCommit()
	m.handOver()
}

// beat looks who has answered since the last beat. Who has not for several of them is silent: time alone says nothing, for it may have been this node that was
// paused.
func (m *Machine) beat() {
	for _, f := range m.office.others {
		f.missed++
		if m.keepsUp(f) {
			f.steady++
		} else {
			f.steady = 0
		}
		m.await(f)
	}
	if m.deserted() {
		m.office.unheard++
	} else {
		m.office.unheard, m.office.assured = 0, false
	}
}

// deserted reports whether everybody who counts is silent, and the primary could go on without them.
func (m *Machine) deserted() bool {
	if m.alone() || !m.office.owned {
		return false
	}
	for _, f := range m.office.others {
		if _, counts := m.counted(f.id); counts && !f.silent() {
			return false
		}
	}
	next, _ := m.wanted()
	return !slices.Equal(next, m.copies())
}

// hushed reports whether the primary hears nobody, though it may be heard. It answers nothing then, and only its beacons keep others from taking its place. It
// speaks now and then, for they may be unable to.
func (o *office) hushed() bool { return o.unheard%callingBeats >= speakingBeats }

// sendBeacons sends each member a beacon, or asks for a successor.
func (m *Machine) sendBeacons() {
	o := m.office
	o.asked = false
	for _, f := range o.others {
		switch {
		case o.yielded, o.hushed():
		case o.owned:
			f.announced = m.committed
			m.send(f.id, &message{kind: messageBeacon, stamp: m.office.stamp, committed: m.committed})
			m.askForSync(f)
		default:
			m.queryMember(f)
		}
	}
}

func (o *office) deadline(m *Machine) time.Duration {
	deadline := o.beatAt
	if len(o.others) == 0 && m.entitled() {
		deadline = Never
	}
	for _, f := range o.others {
		deadline = min(deadline, m.followerDeadline(f))
	}
	if o.from > m.now {
		deadline = min(deadline, o.from)
	}
	return deadline
}
