package goroutines

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/search"
)

// checkDeadlock fails if a host has a cycle of locks, or nothing can wake it.
const checkDeadlock = "deadlock"

// await runs the world until done returns true, and fails the run if that takes too long.
func (r *run) await(check string, done func() bool, detail func() string) {
	if !r.world.RunUntil(r.world.Now()+r.test.RecoveryTime, done) && !r.world.Ended() {
		r.failAfterRecovery(sim.Stalled, check, detail())
	}
}

// failAfterRecovery fails a run whose RecoveryTime is up.
func (r *run) failAfterRecovery(verdict sim.Verdict, check, detail string) {
	r.world.Fail(verdict, check, fmt.Sprintf("after %v without faults: %s", r.test.RecoveryTime, detail))
	r.world.Failure().Stack += r.describeHosts() // it must stay out of the hash
}

// describeHosts returns what often explains a stall: the latest exit of each host, its last lines
// of output and its goroutines.
func (r *run) describeHosts() string {
	var text strings.Builder
	for _, h := range r.world.Hosts() {
		_, isOurs := r.booted[h.Name()]
		hasReturned := slices.Contains(r.returned, h.Name())
		if !isOurs || hasReturned {
			continue
		}
		text.WriteString(r.exits[h.Name()].text)
		if r.test.isStandIn(h.Name()) {
			continue
		}
		snapshot := r.kernel.Inspect(h)
		if cycle := snapshot.Cycle(); cycle != "" {
			fmt.Fprintf(&text, "%s has a cycle of locks:\n%s", h.Name(), cycle)
		}
		if snapshot.Goroutines() > 0 {
			fmt.Fprintf(&text, "The goroutines of %s:\n%s", h.Name(), &snapshot)
		}
		if lines := r.lastLines[h.Name()]; len(lines) > 0 {
			fmt.Fprintf(&text, "The last output of %s:\n  %s\n", h.Name(), strings.Join(lines, "\n  "))
		}
	}
	return text.String()
}

// A defect is a state that a host must not stay in.
type defect struct {
	verdict       sim.Verdict
	check, detail string
}

// awaitSoundHosts fails the run if a host stays deadlocked, or keeps too many goroutines or
// descriptors. It waits, because even a cycle of locks ends if a third goroutine unlocks one.
func (r *run) awaitSoundHosts(healed time.Duration) {
	limit := r.world.Now() + r.test.RecoveryTime
	for _, host := range r.test.Hosts {
		for wait := time.Second / 4; !r.world.Ended(); wait *= 2 {
			found := r.findDefect(host, healed)
			if found == nil {
				break
			}
			if r.world.Now() >= limit {
				r.failAfterRecovery(found.verdict, found.check, found.detail)
				return
			}
			r.kernel.Finalize(r.world.Host(host.Name)) // a cleanup may end a goroutine or close a file
			r.world.Run(min(r.world.Now()+wait, limit))
		}
	}
}

func (r *run) findDefect(host Host, healed time.Duration) *defect {
	if host.postgres != nil {
		return nil
	}
	h := r.world.Host(host.Name)
	s := r.kernel.Inspect(h)
	// Some servers block their main function on purpose, so it counts only if they do nothing else.
	isIdle := s.MainIsBlocked() && r.kernel.LastCall(h) < healed
	checksDeadlocks := !slices.Contains(r.test.Tolerate, checkDeadlock)
	switch {
	case checksDeadlocks && s.Cycle() != "":
		return &defect{sim.Stalled, checkDeadlock, "goroutines of " + host.Name + " wait for each other's locks"}
	case checksDeadlocks && s.Asleep():
		return &defect{sim.Stalled, checkDeadlock, "all goroutines of " + host.Name + " are asleep"}
	case checksDeadlocks && isIdle && new(r.kernel.FindLeaks(h)).MainIsStuck():
		detail := "nothing can wake the first goroutine of " + host.Name + ", and the others make no system call"
		return &defect{sim.Stalled, checkDeadlock, detail}
	case host.MaxGoroutines > 0 && s.Goroutines() > host.MaxGoroutines:
		detail := fmt.Sprintf("%s has %d goroutines, and MaxGoroutines is %d", host.Name, s.Goroutines(), host.MaxGoroutines)
		return &defect{sim.Violation, "goroutine leak", detail}
	case host.MaxDescriptors > 0 && len(s.Descriptors) > host.MaxDescriptors:
		detail := fmt.Sprintf("%s has %d open descriptors, and MaxDescriptors is %d. %s",
			host.Name, len(s.Descriptors), host.MaxDescriptors, commonest(s.Descriptors))
		return &defect{sim.Violation, "descriptor leak", detail}
	}
	return nil
}

func commonest(descriptors []string) string {
	counts := map[string]int{}
	for _, name := range descriptors {
		counts[name]++
	}
	name := slices.MaxFunc(slices.Sorted(maps.Keys(counts)), func(a, b string) int { return counts[a] - counts[b] })
	return fmt.Sprintf("%d of them refer to %s", counts[name], name)
}

// defaultBudget returns the real CPU time that a run may use, unless the user sets another.
func (test *Test) defaultBudget() time.Duration {
	if test.simulation != nil { // it may cover hours of virtual time
		return 10 * time.Minute
	}
	return max(time.Minute, 3*test.Duration)
}

// limitCPU makes the run fail once it has used its budget.
func (r *run) limitCPU(budget time.Duration) {
	const interval = 32 // events
	limit := r.kernel.CPUTime() + budget
	r.world.OnEvent(search.CheckBudget, func() error {
		if r.world.Events()%interval == 0 && !r.world.Ended() && r.kernel.CPUTime() > limit {
			r.world.Fail(sim.Unknown, search.CheckBudget, fmt.Sprintf("the run has used %v of CPU time. Hosts may be exchanging "+
				"messages in an endless loop. If the run only needs longer, set %s.", budget, search.Budget.Variable))
			r.world.Failure().Stack += r.describeHosts()
		}
		return nil
	})
}
