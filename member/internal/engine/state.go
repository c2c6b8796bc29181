package engine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/ember-cluster/ember/core/slots"
)

// State is member.State. With Replicas it also has Apply, its values are in memory, and Import replaces
// a slot's value.
type State struct {
	Export     func(ctx context.Context, slot int, w io.Writer) error
	Import     func(ctx context.Context, slot int, r io.Reader) error
	Drop       func(ctx context.Context, slot int) error
	Apply      func(slot int, entry []byte) (result []byte)
	Sync       func(ctx context.Context) error
	StartEmpty func(ctx context.Context, slot int) error
	InMemory   bool
	Timeout    time.Duration
	// CheckExport, if not nil, imports an export into a value that it discards. Backup calls it.
	CheckExport func(r io.Reader) error
	// Simulate, if not nil, is called first if the member is simulated. fail fails the run.
	Simulate func(fail func(check string, cause error))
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
