package sim

import (
	"fmt"
	"math"
	"net/netip"
	"slices"
	"time"

	"github.com/ember-cluster/ember/storage/disksim"
	"github.com/ember-cluster/ember/transport/netsim"
)

// A fault is a Fault that has been loaded into a world.
type fault struct {
	Fault
	hosts     []*Host // the affected hosts; HealAmong and FaultRestart remove some
	peers     []*Host
	active    bool
	cancelled bool
	condition netsim.ConditionID // what a network fault has imposed, or 0
	taken     uint64             // how often a FaultPoint has forced its branch
	// strikesBefore is the result of World.strikes when the fault began. idle is set if it has ended
	// without a strike.
	strikesBefore uint64
	idle          bool
}

// Load schedules the faults and inputs of a plan. Those whose time has passed are due immediately.
// If Load returns an error, it has scheduled nothing.
func (w *World) Load(plan Plan) error {
	faults := make([]fault, len(plan.Faults))
	for i, f := range plan.Faults {
		resolved, err := w.resolve(f)
		if err != nil {
			return err
		}
		faults[i] = resolved
	}
	inputs, err := w.resolveInputs(plan.Inputs)
	if err != nil {
		return err
	}
	for i := range faults {
		w.schedule(itemFaultBegin, faults[i].At, len(w.faults))
		w.faults = append(w.faults, faults[i])
		w.reportFault(plan.Faults[i], false)
	}
	w.addInputs(inputs)
	return nil
}

// Apply starts a fault now, ignoring f.At. If it is called from within a process, the fault starts
// after the process has returned and everything already due at this instant has happened.
func (w *World) Apply(f Fault) error {
	resolved, err := w.resolve(f)
	if err != nil {
		return err
	}
	number := len(w.faults)
	w.faults = append(w.faults, resolved)
	f.At = w.Now()
	w.reportFault(f, false)
	if w.running != nil {
		w.schedule(itemFaultBegin, w.Now(), number)
	} else {
		w.beginFault(number)
	}
	return nil
}

// Lift ends the active faults that have the same Kind, Hosts and Peers as f. They end at the
// current instant, after everything that is already due. Lift returns an error if f is invalid or
// names an unknown host.
func (w *World) Lift(f Fault) error {
	if _, err := w.resolve(f); err != nil {
		return err
	}
	for _, number := range w.active {
		active := &w.faults[number]
		if active.Kind == f.Kind && slices.Equal(active.Hosts, f.Hosts) && slices.Equal(active.Peers, f.Peers) {
			w.schedule(itemFaultEnd, w.Now(), number)
		}
	}
	w.reportFault(f, true)
	return nil
}

// OnFault adds a function that is called for each fault that Load, Apply or Lift accepts, before that
// takes effect. A check can use it to allow for faults that it did not plan, such as those of the live page.
func (w *World) OnFault(observe func(f Fault, lifted bool)) {
	w.faultObservers = append(w.faultObservers, observe)
}

// AfterFault adds a function that is called whenever a fault has begun or ended. It must not change
// the world.
func (w *World) AfterFault(observe func()) { w.afterFault = append(w.afterFault, observe) }

// faultDone ends the event in which a fault has begun or ended.
func (w *World) faultDone() {
	for _, observe := range w.afterFault {
		observe()
	}
	w.eventDone(nil)
}

func (w *World) reportFault(f Fault, lifted bool) {
	for _, observe := range w.faultObservers {
		observe(f, lifted)
	}
}

func (w *World) schedule(kind itemKind, at time.Duration, number int) {
	w.queue.push(kind, item{at: max(int64(at), w.now), token: uint64(number)})
}

// resolve validates a fault and looks up its hosts.
func (w *World) resolve(f Fault) (fault, error) {
	if err := f.Check(); err != nil {
		return fault{}, err
	}
	resolved := fault{Fault: f}
	for _, side := range []struct {
		names []string
		hosts *[]*Host
	}{{f.Hosts, &resolved.hosts}, {f.Peers, &resolved.peers}} {
		for _, name := range side.names {
			h := w.Host(name)
			if h == nil {
				return fault{}, fmt.Errorf("sim: there is no host %q", name)
			}
			*side.hosts = append(*side.hosts, h)
		}
	}
	return resolved, nil
}

// beginFault starts the fault with the given index.
func (w *World) beginFault(number int) {
	f := &w.faults[number]
	if f.cancelled {
		return
	}
	if !f.Kind.Network() {
		f.hosts = slices.DeleteFunc(f.hosts, func(h *Host) bool { return slices.Contains(w.protected, h) })
	}
	w.events++
	w.begun[f.Kind]++
	w.note(nil, ActionFault, f.String())
	f.strikesBefore = w.strikes(f)
	if f.Kind.Instant() {
		w.applyInstant(f)
		f.idle = !w.hasStruck(f)
	} else {
		f.active = true
		w.active = append(w.active, number)
		w.applyLasting(f)
		// On overflow, the fault never ends.
		if end := w.Now() + f.For; f.For > 0 && end > w.Now() {
			w.schedule(itemFaultEnd, end, number)
		}
	}
	w.faultDone()
}

// applyInstant applies a fault that has no duration.
func (w *World) applyInstant(f *fault) {
	switch f.Kind {
	case FaultReset:
		w.resetStreams(f)
	case FaultRestart:
		for _, h := range f.hosts {
			w.liftDowns(h)
			h.start()
		}
	case FaultDiskBitRot:
		for _, h := range f.hosts {
			for range f.Amount {
				h.disk.Rot()
			}
		}
	}
}

func (w *World) resetStreams(f *fault) {
	for _, h := range f.hosts {
		for _, peer := range w.hosts {
			affected := slices.Contains(f.peers, peer) || len(f.peers) == 0 && !slices.Contains(f.hosts, peer)
			healed := slices.Contains(w.protected, h) && slices.Contains(w.protected, peer)
			if affected && !healed {
				w.network.ResetStreams(h.options.Address, peer.options.Address)
			}
		}
	}
}

// applyLasting starts the effects of a fault that has a duration.
func (w *World) applyLasting(f *fault) {
	if f.Kind.Network() {
		f.condition = w.network.Impose(f.asCondition())
		return
	}
	for i, h := range f.hosts {
		switch f.Kind {
		case FaultMove:
			h.downs++
			w.move(h, f.Amount, i)
		case FaultCrash, FaultKill:
			h.downs++
			h.beginCrash(&f.Fault)
		case FaultUpgrade:
			h.downs++
			h.kill("upgrade")
			h.release = int(f.Amount)
		case FaultWipe:
			h.downs++
			h.losePower()
			h.disk.Wipe()
		default:
			h.applyFaults()
		}
	}
}

// asCondition converts a network fault to a condition on links.
func (f *fault) asCondition() netsim.Condition {
	c := netsim.Condition{From: addresses(f.hosts), To: addresses(f.peers)}
	switch f.Kind {
	case FaultPartition:
		c.Cut = true
	case FaultPartitionOneWay:
		c.Cut, c.OneWay = true, true
	case FaultClog:
		c.Clog = true
	case FaultLoss:
		c.Loss = int(f.Amount)
	case FaultDelay:
		c.Delay = time.Duration(f.Amount)
	case FaultDuplicate:
		c.Duplicate = int(f.Amount)
	case FaultReorder:
		c.Reorder = int(f.Amount)
	case FaultCorrupt:
		c.Corrupt = int(f.Amount)
	case FaultThrottle:
		c.Bandwidth = f.Amount
	case FaultMTU:
		c.MTU = int(min(f.Amount, math.MaxInt32))
	}
	return c
}

func addresses(hosts []*Host) []netip.Addr {
	var list []netip.Addr
	for _, h := range hosts {
		list = append(list, h.options.Address)
	}
	return list
}

// endFault ends the fault with the given index, if it is still active.
func (w *World) endFault(number int) {
	f := &w.faults[number]
	if !f.active {
		return
	}
	w.events++
	f.idle = !w.hasStruck(f)
	f.active = false
	w.active = slices.DeleteFunc(w.active, func(other int) bool { return other == number })
	w.note(nil, ActionFaultEnd, f.String())
	if f.Kind.Network() {
		w.network.Lift(f.condition)
	}
	for _, h := range f.hosts {
		h.faultEnded(f.Kind)
	}
	w.faultDone()
}

// faultEnded updates the host after a fault of the given kind has ended.
func (h *Host) faultEnded(kind FaultKind) {
	switch {
	case kind.Network():
	case kind.Down():
		if h.downs--; h.downs == 0 {
			if h.fuse.calls > 0 {
				h.strike(h.fuse.kills)
			}
			h.start()
		}
	default:
		h.applyFaults()
	}
}

// liftDowns removes h from all faults that keep it down.
func (w *World) liftDowns(h *Host) {
	h.downs, h.fuse.calls = 0, 0
	for _, number := range w.active {
		if f := &w.faults[number]; f.Kind.Down() {
			f.hosts = without(f.hosts, h)
		}
	}
}

func without(hosts []*Host, h *Host) []*Host {
	return slices.DeleteFunc(hosts, func(other *Host) bool { return other == h })
}

// applyFaults recomputes the host's state from the active faults.
func (h *Host) applyFaults() {
	w := h.world
	paused, busy, suspended, slow := 0, 0, 0, time.Duration(0)
	drift, ahead := h.options.ClockDrift, int64(h.options.WallOffset)
	var disk disksim.Faults
	for _, number := range w.active {
		f := &w.faults[number]
		if !slices.Contains(f.hosts, h) {
			continue
		}
		switch f.Kind {
		case FaultPause:
			paused++
		case FaultSuspend:
			suspended++
		case FaultBusy:
			busy++
		case FaultSlow:
			slow += time.Duration(f.Amount)
		case FaultDrift:
			drift += f.Amount
		case FaultWallJump:
			ahead += f.Amount
		default:
			addDiskFault(&disk, f)
		}
	}
	h.slow, h.slowDisk, h.wallAhead = slow, disk.Slow > 0, ahead
	h.disk.SetFaults(disk)
	if drift = min(max(drift, -driftLimit), driftLimit); suspended > 0 {
		drift = stopped
	}
	h.setDrift(drift)
	h.setBusy(busy)
	h.setPaused(paused + busy + suspended)
}

func (h *Host) setDrift(drift int64) {
	if h.clock.rate != million+drift {
		h.clock.setDrift(h.world.now, drift)
		h.reschedule()
	}
}

func (h *Host) setPaused(paused int) {
	before := h.paused
	h.paused = paused
	switch {
	case before == 0 && paused > 0:
		h.world.note(h, ActionPause, "")
	case before > 0 && paused == 0:
		h.resume()
	}
}

// addDiskFault adds the effect of f to disk.
func addDiskFault(disk *disksim.Faults, f *fault) {
	rate := func(sum *int) { *sum = min(*sum+int(f.Amount), million) }
	switch f.Kind {
	case FaultDiskFull:
		disk.Capacity = 1
	case FaultDiskSlow:
		// Add rather than multiply, because three factors of a few hundred would make one sync
		// outlast the run.
		disk.Slow += int(f.Amount)
	case FaultDiskReadError:
		rate(&disk.ReadErrors)
	case FaultDiskWriteError:
		rate(&disk.WriteErrors)
	case FaultDiskSyncError:
		rate(&disk.SyncErrors)
	case FaultDiskLyingSync:
		rate(&disk.LyingSyncs)
	}
}
