package slots

import (
	"cmp"
	"fmt"
)

// Epoch names one copy of a slot's keys by the configuration change that created it. No shard gets
// two copies of a slot under the same epoch. A slot's first copy in a cluster has the zero Epoch.
type Epoch struct{ Generation, Version uint64 }

// Before reports whether e is older than other.
func (e Epoch) Before(other Epoch) bool {
	return cmp.Or(cmp.Compare(e.Generation, other.Generation), cmp.Compare(e.Version, other.Version)) < 0
}

// IsZero reports whether e is the epoch of a slot's first copy.
func (e Epoch) IsZero() bool { return e == Epoch{} }

// String returns the generation and the version, as in "1.17".
func (e Epoch) String() string { return fmt.Sprintf("%d.%d", e.Generation, e.Version) }
