package gotest

import (
	"fmt"
	"slices"
	"sync"
	"time"
)

// noticeDelay is how long a failure may wait for its report in silence.
const noticeDelay = 10 * time.Second

// notices has the failures that wait for their reports, which follow the order of the tests and need
// shrinking. It names them on standard error if that takes long, or if the command is interrupted.
type notices struct {
	mutex   sync.Mutex
	waiting []*notice
}

type notice struct {
	part *part
	seed uint64
	// shrunk is the smallest run so far, or nil.
	shrunk *replay
}

// add records the first failure of a part.
func (n *notices) add(p *part, seed uint64) {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	added := &notice{part: p, seed: seed}
	time.AfterFunc(noticeDelay, func() {
		n.mutex.Lock()
		defer n.mutex.Unlock()
		if slices.Contains(n.waiting, added) {
			added.print()
		}
	})
	n.waiting = append(n.waiting, added)
}

// update replaces the run that the notice of a part names.
func (n *notices) update(p *part, shrunk *replay) {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	for _, waiting := range n.waiting {
		if waiting.part == p {
			waiting.seed, waiting.shrunk = shrunk.seed, shrunk
		}
	}
}

// remove drops the notices of a test whose report is being printed.
func (n *notices) remove(t *test) {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	n.waiting = slices.DeleteFunc(n.waiting, func(waiting *notice) bool { return waiting.part.test == t })
}

// close drops all notices. It prints them first if the command has been interrupted.
func (n *notices) close(isInterrupted bool) {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	for _, waiting := range n.waiting {
		if isInterrupted {
			waiting.print()
		}
	}
	n.waiting = nil
}

func (n *notice) print() {
	p := n.part
	flags := p.seedFlags(fmt.Sprint(n.seed))
	if n.shrunk != nil {
		flags = []string{"-replay=" + n.shrunk.word()}
	}
	p.note(fmt.Sprintf("seed %d of %s has failed, and has no report yet; to repeat it: %s", n.seed, p.name, p.commandLine(flags...)))
}
