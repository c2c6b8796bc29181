package cluster

import (
	"fmt"

	"github.com/ember-cluster/ember/core/marks"
)

// Invariant: the target of an atomic migration stages exactly the keys that the source has.

// checkStaging checks that a migration's target never finds its digest different from the source's.
// The target would restart the migration and no client would notice, but the digest covers the
// values only of slots as small as the simulator's.
func (c *Cluster) checkStaging(d *driver) error {
	if c.marks.Hits(marks.MigrationDiffers) > 0 {
		return fmt.Errorf("the keys that %s staged for a migration differ from the source's", d.host.Name())
	}
	return nil
}
