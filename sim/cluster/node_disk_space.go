package cluster

import (
	"time"

	"github.com/ember-cluster/ember/core"
)

// measureInterval is the time between two reports of the free space.
const measureInterval = 500 * time.Millisecond

// ampleDisk is more space than any run uses.
const ampleDisk = 1 << 40

// measureDisk reports the space that the data log leaves of Config.DiskSize. The heal enlarges the
// disk.
func (d *driver) measureDisk() {
	config := &d.cluster.Config
	if d.cluster.World.Now() >= config.Chaos {
		d.step(&core.DiskMeasured{Free: ampleDisk, Total: ampleDisk})
		return
	}
	if d.data.log != nil {
		d.step(&core.DiskMeasured{Free: max(config.DiskSize-d.data.log.Size(), 0), Total: config.DiskSize})
	}
	d.host.After(measureInterval, tokenMeasure)
}
