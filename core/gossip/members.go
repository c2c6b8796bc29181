package gossip

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/wire"
)

// slot is a member's index in the member table; it has nothing to do with hash slots. It is stable
// while the node is a member and is reused after the member is removed.
type slot = int32

const (
	// self is this node's slot. It is never removed.
	self slot = 0
	none slot = -1
)

// never is the deadline of a timer that is not running.
const never = time.Duration(1<<63 - 1)

// member is the state kept for one node, except for its timestamps. A simulation has one for every
// pair of nodes, far more than the CPU cache holds, so it must fit in one cache line.
type member struct {
	id     wire.NodeID
	health Health // Invariant: never Unknown for a slot in use.
	// relays is the number of indirect probes running on behalf of this member.
	relays uint8
	// noticeQueued is set while the member is in Machine.deathNotices.
	noticeQueued bool
	heard        bool  // a claim about the member has arrived since it was added
	removing     bool  // the current SetMembers call is removing the member
	position     int32 // index in living or absent, depending on health

	incarnation uint64 // highest seen; only the member itself raises it
	version     uint64 // highest configuration version received from the member
	// accuser is the source of the latest suspicion that this machine adopted and gossips. It is
	// valid while health is Suspect.
	accuser   slot
	suspicion int32 // index into suspicions.all. Invariant: none unless health is Suspect.
}

// times holds a member's rarely read timestamps.
type times struct {
	changed time.Duration // when health last changed
	lastAck time.Duration // when it last answered a ping, or -1
}

// memberTable looks up members by ID and picks random members by health, both in constant time.
type memberTable struct {
	slots []member
	times []times // by slot
	index index
	free  []slot
	// living holds the Alive and Suspect members and absent the Dead and Left ones, in arbitrary
	// order. Neither contains self.
	living, absent []slot
}

func newMemberTable(id wire.NodeID, seed uint64) memberTable {
	t := memberTable{index: index{seed: seed}}
	t.add(id, 0)
	t.remove(self, &t.living)
	return t
}

// count is SWIM's n: all members, self included.
func (t *memberTable) count() int { return len(t.slots) - len(t.free) }

func (t *memberTable) lookup(id wire.NodeID) (slot, bool) {
	s := t.index.find(&id, t.index.prefetch(&id), t.slots)
	return s, s != none
}

// reserve allocates room for n members, because growing by doubling would waste a lot of memory in
// a large simulation.
func (t *memberTable) reserve(n int) {
	t.slots = slices.Grow(t.slots, max(n+1-len(t.slots), 0))
	t.times = slices.Grow(t.times, max(n+1-len(t.times), 0))
	t.living = slices.Grow(t.living, max(n-len(t.living), 0))
}

// add adds a member as Alive.
func (t *memberTable) add(id wire.NodeID, now time.Duration) slot {
	var s slot
	if last := len(t.free) - 1; last >= 0 {
		s = t.free[last]
		t.free = t.free[:last]
	} else {
		s = slot(len(t.slots))
		t.slots = append(t.slots, member{})
		t.times = append(t.times, times{})
	}
	t.slots[s] = member{id: id, health: Alive, accuser: none, suspicion: none}
	t.times[s] = times{changed: now, lastAck: -1}
	t.index.insert(s, t.slots)
	t.insert(s, &t.living)
	return s
}

// release frees the slots of the members marked removing. Nothing may refer to them any more.
func (t *memberTable) release() {
	for s := range t.slots {
		if t.slots[s].removing {
			t.remove(slot(s), t.set(t.slots[s].health))
			t.slots[s] = member{}
			t.free = append(t.free, slot(s))
		}
	}
	t.index.rebuild(t.slots)
}

// setHealth sets a member's health and moves it between living and absent if necessary.
func (t *memberTable) setHealth(s slot, health Health) {
	before, after := t.set(t.slots[s].health), t.set(health)
	t.slots[s].health = health
	if before != after && s != self {
		t.remove(s, before)
		t.insert(s, after)
	}
}

func (t *memberTable) set(health Health) *[]slot {
	if health <= Suspect {
		return &t.living
	}
	return &t.absent
}

func (t *memberTable) insert(s slot, set *[]slot) {
	t.slots[s].position = int32(len(*set))
	*set = append(*set, s)
}

func (t *memberTable) remove(s slot, set *[]slot) {
	last := len(*set) - 1
	t.swap(*set, int(t.slots[s].position), last)
	*set = (*set)[:last]
}

func (t *memberTable) swap(set []slot, i, j int) {
	set[i], set[j] = set[j], set[i]
	t.slots[set[i]].position = int32(i)
	t.slots[set[j]].position = int32(j)
}

// sampleLiving returns up to k distinct live members, chosen uniformly at random. The result is
// valid until the sets change.
func (t *memberTable) sampleLiving(k int, source *random.Stream) []slot {
	k = min(k, len(t.living))
	for i := range k { // the first k steps of a Fisher–Yates shuffle
		t.swap(t.living, i, i+source.IntN(len(t.living)-i))
	}
	return t.living[:k]
}

// sorted returns the slots in use, sorted by node ID.
func (t *memberTable) sorted() []slot {
	var all []slot
	for s := range t.slots {
		if t.slots[s].health != Unknown {
			all = append(all, slot(s))
		}
	}
	slices.SortFunc(all, func(a, b slot) int { return t.slots[a].id.Compare(t.slots[b].id) })
	return all
}
