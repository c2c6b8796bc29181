package stacks

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/sim/goroutines/internal/emberabi"
)

// A Snapshot is the state of a process between two steps.
type Snapshot struct {
	// Descriptors says what each open descriptor refers to.
	Descriptors []string
	// CanBeWoken is set if the process has a timer, or waits for signals.
	CanBeWoken bool

	goroutines []*goroutine // in the order of their creation
	listed     []*goroutine // those that Goroutines and String cover
	locks      []*heldLock
}

type goroutine struct {
	id      uint64
	reason  string // as the runtime words it
	lock    string // the address of the lock that it waits for, or "0"
	outside bool   // it waits for the kernel or for a channel of the test
	leaked  bool   // nothing that can run is able to reach what it waits for
	// teardown is set if TestMain has started it after the tests.
	teardown bool
	stack    []Frame
	creator  []Frame
}

type heldLock struct {
	holder  uint64
	address string
	kind    int
	stack   []Frame
}

// Goroutines returns the number of goroutines.
func (s *Snapshot) Goroutines() int { return len(s.listed) }

// Asleep reports whether nothing can ever wake any goroutine, so that a real program would die with
// "all goroutines are asleep".
func (s *Snapshot) Asleep() bool { return !s.CanBeWoken && s.MainIsBlocked() }

func (s *Snapshot) find(id uint64) *goroutine {
	i, found := slices.BinarySearchFunc(s.goroutines, id, func(g *goroutine, id uint64) int { return cmp.Compare(g.id, id) })
	if !found {
		return nil
	}
	return s.goroutines[i]
}

// blockers returns the locks that keep g waiting. A writer waits first for other writers and then
// for the readers, and a reader waits for a writer, even one that does not have the lock yet.
func (s *Snapshot) blockers(g *goroutine) (locks []*heldLock) {
	waitsForReaders := g.reason == "sync.RWMutex.Lock"
	for _, held := range s.locks {
		if held.address == g.lock && (held.kind == emberabi.Reader) == waitsForReaders {
			locks = append(locks, held)
		}
	}
	return locks
}

// Cycle describes goroutines that wait for each other's locks, or returns "".
func (s *Snapshot) Cycle() string {
	visited := map[*goroutine]bool{}
	var waiters []*goroutine
	var steps []string
	var search func(g *goroutine) string
	search = func(g *goroutine) string {
		if i := slices.Index(waiters, g); i >= 0 {
			return strings.Join(steps[i:], "")
		}
		if g == nil || visited[g] {
			return ""
		}
		visited[g] = true
		for _, held := range s.blockers(g) {
			waiters = append(waiters, g)
			site := CallSite(g.stack)
			step := fmt.Sprintf("  %s waits at %s\n    for %s\n", GoroutineName(g.id), site, s.describeLock(held))
			steps = append(steps, step)
			if cycle := search(s.find(held.holder)); cycle != "" {
				return cycle
			}
			waiters, steps = waiters[:len(waiters)-1], steps[:len(steps)-1]
		}
		return ""
	}
	for _, g := range s.goroutines {
		if cycle := search(g); cycle != "" {
			return cycle
		}
	}
	return ""
}

func (s *Snapshot) describeLock(held *heldLock) string {
	holder, verb := s.find(held.holder), "has taken"
	if holder != nil && holder.lock == held.address && held.kind == emberabi.Mutex && holder.reason == "sync.RWMutex.Lock" {
		verb = "has asked for"
	}
	text := fmt.Sprintf("the lock that %s %s at %s", GoroutineName(held.holder), verb, CallSite(held.stack))
	if holder == nil {
		text += ". That goroutine has ended"
	}
	return text
}

// Stuck returns the goroutines that nothing can ever wake, if the runtime has looked for leaks. The
// collector misses one that waits for a lock which a package variable leads to, so those are added.
func (s *Snapshot) Stuck() Snapshot {
	return s.filter(func(g *goroutine) bool { return s.isStuck(g, nil) })
}

// isStuck takes the goroutines that wait for the locks of g, directly or not.
func (s *Snapshot) isStuck(g *goroutine, waiters []*goroutine) bool {
	hasEnded := g == nil
	if hasEnded || g.leaked || slices.Contains(waiters, g) || g.lock != "0" && !s.CanBeWoken {
		return true
	}
	return slices.ContainsFunc(s.blockers(g), func(held *heldLock) bool { return s.isStuck(s.find(held.holder), append(waiters, g)) })
}

// HasLeaked reports whether the collector has found that a goroutine in a function can never be
// woken.
func (s *Snapshot) HasLeaked(function string) bool {
	return slices.ContainsFunc(s.goroutines, func(g *goroutine) bool { return g.leaked && g.isIn(function) })
}

// Without returns the goroutines that are not in a function.
func (s *Snapshot) Without(function string) Snapshot {
	return s.filter(func(g *goroutine) bool { return !g.isIn(function) })
}

func (g *goroutine) isIn(function string) bool {
	return slices.ContainsFunc(g.stack, func(frame Frame) bool { return frame.Function == function })
}

// OfTests returns the goroutines with a higher ID than the last before the tests, except those of
// the teardown.
func (s *Snapshot) OfTests(last uint64) Snapshot {
	return s.filter(func(g *goroutine) bool { return g.id > last && !g.teardown })
}

// filter returns a snapshot that counts and lists only some goroutines.
func (s *Snapshot) filter(keep func(*goroutine) bool) Snapshot {
	part := *s
	part.listed = slices.DeleteFunc(slices.Clone(s.listed), func(g *goroutine) bool { return !keep(g) })
	return part
}

// MainIsBlocked reports whether the first goroutine waits for another, and none for the kernel or
// the test. An empty select waits on purpose.
func (s *Snapshot) MainIsBlocked() bool {
	if len(s.goroutines) == 0 || slices.ContainsFunc(s.goroutines, func(g *goroutine) bool { return g.outside }) {
		return false
	}
	return !slices.Contains([]string{"select (no cases)", "sleep", "running"}, s.goroutines[0].reason)
}

// MainIsStuck reports whether nothing can ever wake the first goroutine.
func (s *Snapshot) MainIsStuck() bool { return s.MainIsBlocked() && s.isStuck(s.goroutines[0], nil) }
