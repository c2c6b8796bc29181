package slots

import (
	"cmp"
	"fmt"
)

// Epoch names one copy of a slot's keys. No shard gets two copies of a slot under the same epoch. A
// slot's first copy in a cluster has the zero Epoch.
type Epoch struct {
	// Generation is that of the configuration that created the copy.
	Generation uint64
	// Number counts the slot's earlier copies. Slots that migrate one by one thus end up with equal
	// epochs, and can be stored as one range.
	Number uint64
}

// Before reports whether e is older than other.
func (e Epoch) Before(other Epoch) bool {
	return cmp.Or(cmp.Compare(e.Generation, other.Generation), cmp.Compare(e.Number, other.Number)) < 0
}

// IsZero reports whether e is the epoch of a slot's first copy.
func (e Epoch) IsZero() bool { return e == Epoch{} }

// String returns the generation and the number, as in "1.3".
func (e Epoch) String() string { return fmt.Sprintf("%d.%d", e.Generation, e.Number) }
