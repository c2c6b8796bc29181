package client

// askTarget may send a new operation on an open slot straight to the slot's target, after ASKING
// (Settings.Askers). A client does that if it was redirected for another key or in an earlier
// migration, and the target must then find out whether the source has the key.
func (c *client) askTarget(t *task) {
	share := c.group.settings.Askers
	isNew := t.keyed && t.op != nil && len(t.op.Attempts) == 0
	if share == 0 || !isNew || !c.env.InChaos() {
		return
	}
	state := c.env.Reference()
	if state == nil {
		return
	}
	if open, ok := state.OpenSlotOf(t.slot); ok && c.random.At(c.env.Now()).Chance(share) {
		if target := c.env.PrimaryOf(open.Target); target != nil {
			t.target = c.env.Addresses[target.Index]
			t.asking = true
			t.asked = true
		}
	}
}
