package sim

import "fmt"

// startAt schedules a boot of h, replacing any that is already scheduled.
func (w *World) startAt(h *Host, at int64) {
	h.starts++
	h.starting = true
	w.queue.push(itemBoot, item{at: max(at, w.now), host: h.index, token: h.starts})
}

// boot starts the host's program, unless the boot with this token was cancelled.
func (h *Host) boot(number uint64) {
	if number != h.starts {
		return
	}
	h.starting = false
	if h.process != nil || h.downs > 0 || h.paused > 0 {
		return // a paused host boots when it resumes
	}
	w := h.world
	w.events++
	h.boots++
	if h.lostPower {
		h.lostPower = false
		h.clock = newMonotonicClock(w.now, h.options.ClockOffset, h.clock.rate-million)
	}
	w.network.PowerOn(h.options.Address)
	w.note(h, ActionBoot, fmt.Sprintf("number %d", h.boots))
	w.running = h
	h.process = h.program.Boot(h)
	if h.process == nil {
		panic("sim: Boot returned no process")
	}
	h.finishEvent()
}

// goDown discards the process and its timers, backlog and sockets. If silent is set, its peers
// receive no reset.
func (h *Host) goDown(silent bool) {
	w := h.world
	h.process = nil
	h.exiting = false
	h.fuse = fuse{}
	h.deadline.at, h.deadline.waiting, h.deadline.covered = Never, false, false
	h.timers.clear()
	h.waking = false
	h.busy = 0
	for h.backlog.len() > 0 {
		h.discard(h.backlog.pop())
	}
	w.network.Crash(h.options.Address, silent)
}

// PowerLoss is what the peers of a host notice when it loses power. With the TCP of Linux they
// always notice nothing.
type PowerLoss uint8

const (
	PowerLossDrawn  PowerLoss = iota // one of the others, drawn each time
	PowerLossSilent                  // nothing answers, so their streams hang
	PowerLossReset                   // their streams are reset and new ones refused, as after a shutdown
)

// losePower crashes the host. Unsynced data may be lost and the monotonic clock restarts.
func (h *Host) losePower() {
	h.starts++
	h.starting = false
	h.lostPower = true
	h.powerLosses++
	silent := h.options.PowerLoss == PowerLossSilent
	if h.options.PowerLoss == PowerLossDrawn {
		silent = h.Moments("crash").At(h.world.Now()).Chance(million / 2)
	}
	h.goDown(silent || h.world.network.UsesTCP(h.options.Address))
	h.disk.Crash()
	h.world.note(h, ActionDown, "crash")
}

// kill ends only the process. The operating system keeps everything that was written, and unsynced
// data stays unsynced.
func (h *Host) kill(how string) {
	h.starts++
	h.starting = false
	if h.process == nil {
		return
	}
	h.goDown(false)
	h.disk.CloseAll()
	h.world.note(h, ActionDown, how)
}

// exit ends a process that has called Crash.
func (h *Host) exit() {
	h.kill("exit")
	if h.options.RestartDelay > 0 {
		h.world.startAt(h, h.world.now+int64(h.options.RestartDelay))
	}
}

// start schedules a boot if the host is down. The boot has no effect while a fault keeps the host
// down or paused.
func (h *Host) start() {
	if h.process == nil && !h.starting {
		h.world.startAt(h, h.world.now)
	}
}

// resume lets a host that was paused work through its backlog.
func (h *Host) resume() {
	h.world.note(h, ActionResume, "")
	h.start()
	h.wake()
}
