package step

import "time"

// Pace schedules a long copy of keys, which a node produces one page per Step, about 100 µs of work
// each. Commands have priority:
//
//   - While commands arrive, there is a pause between pages. A late page shows that the node is
//     busy or short of CPU, so the next pause is longer.
//   - After a few pages without commands, no client is being delayed, so pages follow each other
//     immediately.
type Pace struct {
	// Pause is the shortest pause. One 100 µs page per millisecond takes a tenth of the node's
	// time.
	Pause time.Duration
	// BusyPause, if it is longer, is the pause on a node that executes busyRate commands per second
	// or more. With fewer commands the pause is shorter in proportion.
	BusyPause time.Duration
	// last is the time of the previous page, and pause the wait before the next. Both are 0 before
	// the first page.
	last, pause time.Duration
	// commands is the node's command count at the previous page. quiet counts the pages since the
	// last command.
	commands uint64
	quiet    int
	// held is set if something other than time has delayed the next page.
	held bool
}

const (
	// longestPause limits the pause, so that every copy finishes.
	longestPause = 20 * time.Millisecond
	// A late page lengthens the next pause by latenessFactor times its delay. A delay of up to
	// timerDelay is normal timer inaccuracy and does not count.
	latenessFactor = 4
	timerDelay     = time.Millisecond
	quietPages     = 3
	busyRate       = 8000
)

// Due returns when the next page is due. commands is the number of commands that the node has
// executed.
func (p *Pace) Due(commands uint64) time.Duration {
	if commands == p.commands && p.quiet >= quietPages {
		return p.last + 1 // in the next Step
	}
	return p.last + p.pause
}

// Hold records that the next page is waiting for something other than time, so that its delay is
// not taken as a sign of load.
func (p *Pace) Hold() { p.held = true }

// Made records that a page was produced at now, having been due at due.
func (p *Pace) Made(now, due time.Duration, commands uint64) {
	p.quiet++
	if commands != p.commands {
		p.quiet = 0
	}
	late := max(now-due-timerDelay, 0)
	if p.held || p.pause == 0 {
		late = 0
	}
	elapsed := min(max(now-p.last, time.Millisecond), time.Second)
	busy := time.Duration(min(commands-p.commands, busyRate)) * (time.Second / busyRate)
	p.pause = min(max(p.Pause, p.BusyPause*min(busy, elapsed)/elapsed)+latenessFactor*late, longestPause)
	p.last = now
	p.commands = commands
	p.held = false
}
