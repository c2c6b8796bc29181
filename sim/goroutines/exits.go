package goroutines

import (
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines/internal/kernel"
)

// checkExiting fails if a host cannot stay up after the faults.
const checkExiting = "keeps exiting"

// An exit is the end of a process that no fault has killed.
type exit struct {
	boot       int
	at, uptime time.Duration
	status     int // negative for a signal
	text       string
	// gist is the note without its digits, because most programs print the time.
	gist string
}

// exitsAgain begins the note for an exit that is like the host's last. Equal notes can be folded.
const exitsAgain = "exits again"

func (r *run) recordExit(h *sim.Host, status int, reason, lastOutput string) {
	now := r.world.Now()
	lastOutput = strings.TrimSpace(lastOutput)
	note := "exits with " + reason
	if lastOutput != "" {
		note += fmt.Sprintf(", after printing %.200q", lastOutput)
	}
	gist := strings.Join(strings.FieldsFunc(note, unicode.IsDigit), "")
	if last := r.exits[h.Name()]; last.gist == gist && last.status == status && last.boot == h.Boots()-1 {
		note = exitsAgain + " with " + reason
	}
	r.note(h, kernel.NoteDown, 0, note)
	r.exits[h.Name()] = exit{
		boot: h.Boots(), at: now, uptime: now - r.booted[h.Name()], status: status, gist: gist,
		text: fmt.Sprintf("%s last exited at %v with %s, after printing: %.1000s\n", h.Name(), now, reason, lastOutput),
	}
}

// settled reports whether a host has exited with the status 0, or has been up for a second longer
// than a boot that failed just before.
func (r *run) settled(host Host) bool {
	h, last := r.world.Host(host.Name), r.exits[host.Name]
	if !h.Up() {
		return last.boot == h.Boots() && last.status == 0
	}
	needed := time.Second
	if last.boot == h.Boots()-1 && last.status > 0 {
		needed += last.uptime
	}
	return r.world.Now()-r.booted[host.Name] >= needed
}

// awaitHosts fails the run if a host keeps exiting with an error. The faults ended at healed.
func (r *run) awaitHosts(healed time.Duration) {
	if slices.Contains(r.test.Tolerate, checkExiting) {
		return
	}
	const interval = 50 * time.Millisecond
	unsettled := slices.Clone(r.test.Hosts)
	for limit := r.world.Now() + r.test.RecoveryTime; !r.world.Ended(); r.world.Run(r.world.Now() + interval) {
		if unsettled = slices.DeleteFunc(unsettled, r.settled); len(unsettled) == 0 || r.world.Now() >= limit {
			break
		}
	}
	for _, h := range unsettled {
		if last := r.exits[h.Name]; last.status > 0 && last.at >= healed && !r.world.Ended() {
			r.failAfterRecovery(sim.Crashed, checkExiting, h.Name+" does not stay up")
		}
	}
}
