package member

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/ember-cluster/ember/core/slots"
)

// State is how a member moves your service's state together with its slots. A slot's only copy is
// at its owner, unless you set [Options.Replicas].
//
// The member calls a function for a slot only when every [Member.Acquire] of that slot has been
// released, and never two at once. Calls for different slots may be concurrent. If a function
// returns an error or exceeds Timeout, the member cancels its context, logs the cause and tries
// again later. The slot's owner then serves it again without waiting for an Export that hangs.
//
// If the state is on disk, set Sync. Otherwise Import, Drop and StartEmpty must have synced their
// changes when they return. A crash may interrupt them anywhere, because the member drops a slot
// before it tries again.
//
// A move streams the state, and holds about 1 MiB of it at each end, however large the slot is.
//
// With Replicas, the state must be in memory and change only through these functions. They and the
// function of [Member.Read] then need no locks if the slots share nothing: only Export may run beside a read of
// the same slot. The member holds a slot's whole export in memory while it copies the slot to a replica.
//
// Under [Boot], the functions run within the calls of the [Process] and must not block, so the
// member holds the slots of a move in memory.
type State struct {
	// Export writes a slot's state, and must not change it. It may write nothing for an empty slot.
	Export func(ctx context.Context, slot int, w io.Writer) error
	// Import reads what Export has written, and stores it as the state of a slot that is empty. It
	// is not called if Export has written nothing.
	Import func(ctx context.Context, slot int, r io.Reader) error
	// Drop deletes a slot's state. It must succeed for an empty slot.
	Drop func(ctx context.Context, slot int) error
	// Apply changes a slot's state by an entry of [Member.Write], and returns the result of that call. It
	// needs [Options.Replicas]. It runs at the primary and at each replica, and must do the same everywhere,
	// so put the time and any random choice into the entry. It may keep the entry, but not change a result later.
	//
	// Apply must be brief and not call the member, which does nothing else meanwhile. It cannot fail: report
	// a refusal in the result. A replica whose result differs from the primary's logs an error, leaves
	// the in-sync set and fetches the state again. In a simulation it fails the run.
	Apply func(slot int, entry []byte) (result []byte)
	// Sync, if not nil, makes durable the changes of all calls of Import, Drop and StartEmpty that
	// have returned, so that those need not sync. Each end of a move calls it once, for up to 256
	// slots, and the slots' requests wait for the call at the new owner. It may run beside requests,
	// the other functions and another Sync.
	Sync func(ctx context.Context) error
	// StartEmpty chooses what happens to the slots of a failed member. If it is nil, they wait until
	// that member returns or another calls Claim. If it is set, Balance gives them to other members,
	// and their state is lost even if the failed member returns.
	//
	// It is called for each slot that this member gets without its state, after Drop and before the
	// first request. It may load the slot from elsewhere. A slot for which a request waits is loaded
	// at once, beside the others.
	//
	// With Replicas, slots never leave a failed member. StartEmpty is called at a primary whose cluster is
	// new, or whose shard has lost its state. The replicas get what it has loaded.
	StartEmpty func(ctx context.Context, slot int) error
	// KeepFound makes the member that forms a cluster with Replicas keep the state that it finds, in place
	// of calling Drop and StartEmpty. It calls Export for each slot, and Drop only if that writes nothing.
	KeepFound bool
	// InMemory says that the state does not survive a restart. A member that starts with slots then
	// has got them without their state: it calls StartEmpty, and counts them in
	// [Stats.SlotsStartedEmpty]. The member that forms a cluster calls StartEmpty for all slots.
	// Replicas implies it.
	InMemory bool
	// Timeout is how long a move waits for the requests of its slots, and how long a function may
	// run without reading or writing. The default is 10 seconds.
	Timeout time.Duration
}

const (
	defaultStateTimeout = 10 * time.Second
	// defaultStateLease is Options.Lease for a member with State.
	defaultStateLease = 3 * time.Second
)

// withDefaults returns a copy of s that is ready for use.
func (s *State) withDefaults() (State, error) {
	complete := *s
	complete.Timeout = cmp.Or(s.Timeout, defaultStateTimeout)
	switch {
	case s.Export == nil || s.Import == nil || s.Drop == nil:
		return complete, errors.New("State needs Export, Import and Drop")
	case complete.Timeout < time.Second || complete.Timeout > 24*time.Hour:
		return complete, fmt.Errorf("State.Timeout %v is not between 1s and 24h", s.Timeout)
	}
	return complete, nil
}

// SlotOf returns the slot of a key. As in Redis Cluster, keys with the same {tag} have the same slot.
func SlotOf(key string) int { return int(slotOf(key)) }

func slotOf(key string) slots.Slot { return slots.Of([]byte(key)) }
