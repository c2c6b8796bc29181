package sim

import (
	"net/netip"
	"slices"
)

// MovedAddress returns the address that FaultMove uses for an address number, starting with
// 10.200.0.1 for 1.
func MovedAddress(number int64) netip.Addr {
	return netip.AddrFrom4([4]byte{10, 200, byte(number >> 8), byte(number)})
}

// firstFresh precedes the address numbers that are used only once. They lie above all numbers that
// a fault can specify.
const firstFresh = maxAddress

// claimAddress registers h at its address. If another host is there, it returns that host instead.
func (w *World) claimAddress(h *Host) *Host {
	for len(w.byNetwork) <= h.network {
		w.byNetwork = append(w.byNetwork, nil)
	}
	if other := w.byNetwork[h.network]; other != nil {
		return other
	}
	w.byNetwork[h.network] = h
	return nil
}

// move stops h and gives it a new address. The index is h's position in the fault's hosts. A random
// draw decides whether peers receive a reset, as from a stopped container, or the old address goes
// silent.
func (w *World) move(h *Host, number int64, index int) {
	h.starts++
	h.starting = false
	h.goDown(h.Moments("move").At(w.Now()).Chance(million / 2))
	h.disk.CloseAll()
	w.byNetwork[h.network] = nil
	h.options.Address = w.freeAddress(number, index)
	h.network = w.network.Host(h.options.Address)
	w.claimAddress(h)
	w.reimpose(h)
	w.note(h, ActionDown, "move to "+h.options.Address.String())
}

// freeAddress returns the new address for the host at index in a FaultMove whose Amount is number.
func (w *World) freeAddress(number int64, index int) netip.Addr {
	if number == 0 {
		w.moves++
		number = firstFresh + w.moves
	}
	for number += int64(index); w.hostAt(MovedAddress(number)) != nil; number++ {
	}
	return MovedAddress(number)
}

// reimpose applies the active network faults that involve h to its new address.
func (w *World) reimpose(h *Host) {
	for _, active := range w.active {
		f := &w.faults[active]
		if f.Kind.Network() && (slices.Contains(f.hosts, h) || slices.Contains(f.peers, h)) {
			before := f.condition
			f.condition = w.network.Impose(f.asCondition())
			w.network.Lift(before)
		}
	}
	if len(w.protected) > 0 {
		w.network.Exempt(addresses(w.protected))
	}
}
