package cluster

import (
	"errors"
	"time"

	"github.com/ember-cluster/ember/sim/cluster/internal/node"
)

// Data describes keys that are not simulated, but make loads, full syncs and migrations take time.
// It has the fields Bytes, LoadRate, SyncRate and MigrationRate; see [node.Data].
type Data = node.Data

// Transfer is a load, a full sync or a migration of Data. It has the fields Kind, Node, Bytes,
// Start, Length, Abandoned and SlowsWrites; see [node.Transfer].
type Transfer = node.Transfer

const (
	// minTransferRate is in bytes per second.
	minTransferRate = 10_000
	// longestTransfer is how long a run waits for transfers after the heal.
	longestTransfer = 24 * time.Hour
	// transferGap is the time within which one transfer leads to the next, as a load does to a full sync.
	transferGap = 5 * time.Second
)

func (c *Config) validateData() error {
	d := &c.Data
	if d.Bytes < 0 || (d.Bytes > 0 && min(d.LoadRate, d.SyncRate, d.MigrationRate) < minTransferRate) {
		return errors.New("cluster: the size of the data cannot be negative, and its rates must be at least 10000 bytes a second")
	}
	return nil
}

// awaitTransfers runs until the nodes have their data. Config.Settle does not include that time.
func (c *Cluster) awaitTransfers() {
	limit := c.World.Now() + longestTransfer
	for waits := c.Config.Data.Bytes > 0; waits && !c.World.Ended() && c.World.Now() < limit; {
		since := c.World.Now()
		c.World.Run(since + transferGap)
		c.reportProgress()
		waits = c.nodes.Transferring(since)
	}
}
