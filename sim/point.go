package sim

import "slices"

// Point is a buggify point, as in FoundationDB's simulator. It reports whether the process should
// take a rare branch here, such as giving up early, waiting, or using a small buffer:
//
//	size := 64 << 10
//	if h.Point("small-buffer") {
//		size = 16
//	}
//
// The branch must be legal behaviour for the protocol. Point can return true only while a
// FaultPoint with that name is active. Such faults are drawn (see [PointClass]), printed, saved and
// shrunk like any other. Outside a simulation, Point returns false.
func (h *Host) Point(name string) bool {
	if h.world == nil {
		return false
	}
	rate := int64(0)
	for _, number := range h.world.active {
		if f := &h.world.faults[number]; f.activates(name, h) {
			rate += f.Amount
		}
	}
	if rate == 0 || !h.Moments("point/"+name).At(h.world.Now()).Chance(int(min(rate, million))) {
		return false
	}
	for _, number := range h.world.active {
		if f := &h.world.faults[number]; f.activates(name, h) {
			f.taken++
		}
	}
	return true
}

// activates reports whether the fault is a FaultPoint for that point of a host.
func (f *fault) activates(point string, h *Host) bool {
	return f.Kind == FaultPoint && f.Point == point && slices.Contains(f.hosts, h)
}
