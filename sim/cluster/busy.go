package cluster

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
		for i := range signal.Datagrams {
			d.carryOut(&signal.Datagrams[i])
		}
	}
	return signal.Interval
}
