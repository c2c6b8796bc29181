package postgres

import (
	"slices"
	"strings"
	"time"
)

// A Line is a part of the story.
type Line struct {
	At   time.Duration // virtual time, which may precede that of earlier lines
	Kind string
	Text string
}

// KindConnection is the kind of a line about a connection that ends amid a transaction.
const KindConnection = "connection"

const kindStatement, kindWait = "statement", "lock wait"

// shownPolls is how often the story shows a poll, which is a transaction that writes nothing and
// repeats one of the same host word for word. Polls would otherwise fill the story.
const shownPolls = 2

// A narration is what a session's transaction has added to the story so far.
type narration struct {
	// prefixes has the client's host with the first line, with the first two lines, and so on.
	prefixes []string
	// held are the lines that are not shown yet, because the transaction may turn out to be a poll.
	held []Line
	// omitted is the session's latest poll, if that was a single statement. It is shown before
	// anything else that the session does, which may depend on it.
	omitted []Line
}

// tell adds a turn to the story.
func (r *relay) tell(s *session, t *turn) {
	if s.story == nil {
		return
	}
	wasInTransaction := s.story.inTransaction
	for _, text := range s.story.readReplies(t.output, t.committed) {
		r.noteStatement(s, text)
	}
	switch {
	case t.committed:
		r.showHeld(s)
	case s.story.isIdle():
		r.endTransaction(s)
	}
	blockers := r.namesOf(t.blockers)
	if blockers != "" && blockers != s.story.blockers {
		r.note(s, kindWait, "waits"+s.story.running()+" for a lock of "+blockers)
	}
	s.story.blockers = blockers
	if t.end == exits && wasInTransaction && s.story.inTransaction && !t.committed {
		r.note(s, KindConnection, "ends, and its transaction rolls back")
	}
}

func (r *relay) namesOf(backends []int) string {
	var names []string
	for _, id := range backends {
		if s := r.withBackend(id); s != nil && !slices.Contains(names, s.name) {
			names = append(names, s.name)
		}
	}
	return strings.Join(names, " and ")
}

// note adds a line that is no part of a poll.
func (r *relay) note(s *session, kind, text string) {
	if s.story != nil {
		r.hold(s, kind, text)
		r.showHeld(s)
	}
}

func (r *relay) noteStatement(s *session, text string) {
	const longestPoll = 8
	n := &s.narration
	if len(n.prefixes) == longestPoll {
		r.note(s, kindStatement, text)
		return
	}
	prefix := s.client
	if len(n.prefixes) > 0 {
		prefix = n.prefixes[len(n.prefixes)-1]
	}
	prefix += "\n" + text
	n.prefixes = append(n.prefixes, prefix)
	r.hold(s, kindStatement, text)
	if r.polls[prefix] < shownPolls {
		r.show(s)
	}
}

func (r *relay) hold(s *session, kind, text string) {
	r.host.Tracef("%s %s", s.name, text)
	s.narration.held = append(s.narration.held, Line{r.host.World().Now(), kind, s.name + " " + text})
}

func (r *relay) show(s *session) {
	for _, line := range slices.Concat(s.narration.omitted, s.narration.held) {
		r.Note(line)
	}
	s.narration.omitted, s.narration.held = nil, nil
}

// showHeld shows the session's transaction so far, which is no poll.
func (r *relay) showHeld(s *session) {
	r.show(s)
	s.narration.prefixes = nil
}

// endTransaction counts a transaction that has written nothing, and drops what is held of it.
func (r *relay) endTransaction(s *session) {
	n := &s.narration
	if len(n.prefixes) == 0 {
		return
	}
	for _, prefix := range n.prefixes {
		r.polls[prefix]++
	}
	if len(n.held) > 0 && !r.hasOmitted {
		r.hasOmitted = true
		const text = " repeats a transaction that writes nothing. Only the page shows all such repetitions"
		r.Note(Line{n.held[0].At, kindStatement, s.name + text})
	}
	n.omitted = nil
	if len(n.prefixes) == 1 {
		n.omitted = n.held
	}
	n.prefixes, n.held = nil, nil
}
