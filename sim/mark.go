package sim

// Mark increments the coverage counter with the given name. Call it where the protocol handles a
// rare case. A sweep reports how many runs hit each mark, which matters because a passing sweep
// says nothing about code that it never reached. Outside a simulation, Mark does nothing.
func (h *Host) Mark(name string) {
	if h.world == nil {
		return
	}
	if h.world.marks == nil {
		h.world.marks = map[string]uint64{}
	}
	h.world.marks[name]++
}
