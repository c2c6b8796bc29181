package postgres

import (
	"slices"
	"strings"

	"github.com/ember-cluster/ember/sim/story"
)

// tell adds a turn to the story.
func (r *relay) tell(s *session, t *turn) {
	if s.story == nil {
		return
	}
	wasInTransaction := s.story.inTransaction
	lines := s.story.readReplies(t.output, t.committed)
	if s.story.inTransaction && !wasInTransaction {
		s.story.transactions++
	}
	for _, text := range lines {
		changes := t.committed || strings.HasSuffix(text, committedSuffix)
		r.addCall(s, &story.Call{Kind: story.Statement, Text: text, Changes: changes}, wasInTransaction || s.story.inTransaction)
	}
	blockers := r.namesOf(t.blockers)
	if blockers != "" && blockers != s.story.blockers {
		r.note(s, story.Wait, "waits"+s.story.running()+" for a lock of "+blockers)
	}
	s.story.blockers = blockers
	if t.end == exits && wasInTransaction && s.story.inTransaction && !t.committed && !s.isRolledBack {
		r.note(s, story.Fault, "ends, and its transaction rolls back")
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

// note adds something other than a statement to the story.
func (r *relay) note(s *session, kind story.Kind, text string) {
	if s.story != nil {
		r.addCall(s, &story.Call{Kind: kind, Text: text}, s.story.inTransaction)
	}
}

func (r *relay) addCall(s *session, c *story.Call, inTransaction bool) {
	c.From, c.To, c.Connection, c.Cause = s.client, r.host.Name(), s.name, s.cause
	if inTransaction {
		c.Transaction = s.story.transactions
	}
	r.host.Tracef("%s %s", s.name, c.Text)
	r.Log.Add(r.host.World(), c)
}
