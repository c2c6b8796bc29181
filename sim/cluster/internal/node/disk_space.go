package node

import (
	"time"

	"github.com/ember-cluster/ember/core"
)

// measureInterval is the time between two reports of the free space.
const measureInterval = 500 * time.Millisecond

// ampleDisk is more space than any run uses.
const ampleDisk = 1 << 40

// hasSmallDisk reports whether Settings.DiskSize applies. The heal enlarges the disk.
func (d *driver) hasSmallDisk() bool { return d.group.settings.DiskSize > 0 && d.env.InChaos() }

// measureDisk reports the free space, and does so periodically until the heal.
func (d *driver) measureDisk() {
	if d.hasSmallDisk() {
		d.host.After(measureInterval, tokenMeasure)
	}
	d.reportSpace()
}

// reportSpace reports the space that the data log leaves of Settings.DiskSize, unless the log has yet
// to remove released segments.
func (d *driver) reportSpace() {
	size := d.group.settings.DiskSize
	switch _, removed := d.data.machine.Released(); {
	case !d.hasSmallDisk():
		d.step(&core.DiskMeasured{Free: ampleDisk, Total: ampleDisk})
	case d.data.log != nil && removed:
		d.step(&core.DiskMeasured{Free: max(size-d.data.log.Size(), 0), Total: size})
	}
}

// checkReleased is called after a Release and after a sync. It reports the free space once the
// data log has carried out a Release, as the server does.
func (d *driver) checkReleased() {
	if _, removed := d.data.machine.Released(); d.data.releasing && removed {
		d.data.releasing = false
		d.host.After(0, tokenReleased)
	}
}

// measureLog implements core.Options.MeasureLog.
func (d *driver) measureLog() (size int64, removing bool) {
	_, removed := d.data.machine.Released()
	return d.data.log.Size(), !removed
}
