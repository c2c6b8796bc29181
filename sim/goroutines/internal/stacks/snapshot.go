package stacks

import (
	"cmp"
	"fmt"
	"runtime"
	"slices"
	"strconv"
	"strings"
)

// A Snapshot is the state of a process whose goroutines are all blocked.
type Snapshot struct {
	// Descriptors says what each open descriptor refers to.
	Descriptors []string
	// CanBeWoken is set if the process has a timer, or waits for signals.
	CanBeWoken bool

	goroutines []*goroutine // in the order of their creation
	locks      []*heldLock
	isStandard IsStandard
}

type goroutine struct {
	id      uint64
	reason  string // as the runtime words it
	lock    string // the address of the lock that it waits for, or "0"
	outside bool   // it waits for the kernel or for a channel of the test
	stack   []runtime.Frame
	creator []runtime.Frame
}

// The ways in which a goroutine holds a lock. overlay/added/goroutines.go.txt has the same list.
const (
	HeldAsMutex = iota + 1
	HeldByReader
	HeldByWriter
)

type heldLock struct {
	holder  uint64
	address string
	kind    int
	stack   []runtime.Frame
}

// Parse reads the patched runtime's list of goroutines and of the locks that they hold.
func Parse(text string, isStandard IsStandard) Snapshot {
	s := Snapshot{isStandard: isStandard}
	number := func(field string) uint64 {
		n, _ := strconv.ParseUint(field, 10, 64) // the runtime has formatted it
		return n
	}
	var frames *[]runtime.Frame
	for line := range strings.Lines(text) {
		switch f := strings.Split(strings.TrimSuffix(line, "\n"), "\t"); f[0] {
		case "goroutine":
			g := &goroutine{id: number(f[1]), reason: strings.TrimSuffix(f[2], " (durable)"), lock: f[3], outside: f[4] == "1"}
			s.goroutines = append(s.goroutines, g)
			frames = &g.stack
		case "creator":
			frames = &s.goroutines[len(s.goroutines)-1].creator
		case "lock":
			held := &heldLock{holder: number(f[1]), address: f[2], kind: int(number(f[3]))}
			s.locks = append(s.locks, held)
			frames = &held.stack
		case "frame":
			*frames = append(*frames, runtime.Frame{Function: f[1], File: f[2], Line: int(number(f[3]))})
		}
	}
	slices.SortFunc(s.goroutines, func(a, b *goroutine) int { return cmp.Compare(a.id, b.id) })
	return s
}

// Goroutines returns the number of goroutines.
func (s *Snapshot) Goroutines() int { return len(s.goroutines) }

// Asleep reports whether nothing can ever wake a goroutine, so that a real program would die with
// "all goroutines are asleep". A main function that ends with an empty select means to stay so.
func (s *Snapshot) Asleep() bool {
	waitsForOutside := func(g *goroutine) bool { return g.outside }
	if len(s.goroutines) == 0 || s.CanBeWoken || slices.ContainsFunc(s.goroutines, waitsForOutside) {
		return false
	}
	return s.goroutines[0].reason != "select (no cases)"
}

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
		if held.address == g.lock && (held.kind == HeldByReader) == waitsForReaders {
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
			site := CallSite(g.stack, s.isStandard)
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
	if holder != nil && holder.lock == held.address && held.kind == HeldAsMutex && holder.reason == "sync.RWMutex.Lock" {
		verb = "has asked for"
	}
	text := fmt.Sprintf("the lock that %s %s at %s", GoroutineName(held.holder), verb, CallSite(held.stack, s.isStandard))
	if holder == nil {
		text += ". That goroutine has ended"
	}
	return text
}

// A group has goroutines with the same stack.
type group struct {
	members []*goroutine
	text    string
	rank    int // lower is more likely to explain a stall
}

// The ranks of groups.
const (
	rankLocked = iota
	rankBlocked
	rankIdle
	rankDependency
	rankStandard
)

// String lists the goroutines in groups, the user's first. It omits the frames of the standard
// library.
func (s *Snapshot) String() string {
	const mostGroups = 10
	var groups []*group
	byText := map[string]*group{}
	for _, g := range s.goroutines {
		text, rank := s.describe(g)
		if byText[text] == nil {
			byText[text] = &group{text: text, rank: rank}
			groups = append(groups, byText[text])
		}
		byText[text].members = append(byText[text].members, g)
	}
	slices.SortStableFunc(groups, func(a, b *group) int { return cmp.Or(a.rank-b.rank, len(b.members)-len(a.members)) })
	var text strings.Builder
	omitted := 0
	for i, group := range groups {
		name, others := GoroutineName(group.members[0].id), len(group.members)-1
		switch {
		case i >= mostGroups || (group.rank == rankStandard && others < 10):
			omitted += len(group.members)
		case others > 0:
			fmt.Fprintf(&text, "  %s and %d more %s", name, others, group.text)
		default:
			fmt.Fprintf(&text, "  %s %s", name, group.text)
		}
	}
	if omitted > 0 {
		fmt.Fprintf(&text, "  and %d more in libraries or elsewhere\n", omitted)
	}
	return text.String()
}

func (s *Snapshot) describe(g *goroutine) (text string, rank int) {
	const mostFrames = 5
	call, frames := splitStack(g.stack, s.isStandard)
	reason := g.reason
	if g.outside && call != "" { // the reason is one of the kernel's
		reason = "I/O"
	}
	text = fmt.Sprintf("[%s]", reason)
	if call != "" && g.lock == "0" {
		text += " in " + call
	}
	text += "\n"
	for _, frame := range frames[:min(len(frames), mostFrames)] {
		text += "      " + formatFrame(frame) + "\n"
	}
	if creator := ProgramFrames(g.creator); len(creator) > 0 && len(frames) < mostFrames {
		text += "      started by " + formatFrame(creator[0]) + "\n"
	}
	blockers := s.blockers(g)
	if len(blockers) > 0 {
		text += "      waiting for " + s.describeLock(blockers[0]) + "\n"
	}
	isUsers := func(frame runtime.Frame) bool { return !strings.Contains(frame.File, "@v") }
	switch {
	case len(blockers) > 0:
		return text, rankLocked
	case len(frames) == 0:
		return text, rankStandard
	case !slices.ContainsFunc(frames, isUsers):
		return text, rankDependency
	case g.outside || g.reason == "sleep":
		return text, rankIdle
	}
	return text, rankBlocked
}
