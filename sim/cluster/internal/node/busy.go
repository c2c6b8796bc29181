package node

import "time"

// Busy implements sim.BusyProcess. It sends the node's core.BusySignal as embernode does.
func (d *driver) Busy(took time.Duration) (again time.Duration) {
	if d.node == nil {
		return 0
	}
	signal := d.node.BusySignal()
	if signal == nil || took > signal.Limit {
		return 0
	}
	if took > 0 {
		d.busySignalSent = true
		for i := range signal.Datagrams {
			d.carryOut(&signal.Datagrams[i])
		}
	}
	return signal.Interval
}

// reportBusySignal tells the node, before a step, that Busy has sent its signal.
func (d *driver) reportBusySignal() {
	if d.busySignalSent {
		d.busySignalSent = false
		d.node.BusySignalSent()
	}
}
