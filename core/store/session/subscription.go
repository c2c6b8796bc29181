package session

import (
	"iter"

	"github.com/ember-cluster/ember/core/store/internal/ordered"
)

// channel is a channel or pattern with its subscriptions, of which it has at least one. A node may
// have millions with a single subscriber, so such a channel is one small allocation.
type channel struct {
	name string
	// first is the subscription that created the channel. Its session is nil once it has ended.
	first subscription
	// others has the later subscriptions by session ID, oldest first, or nil if there are none.
	others *ordered.Map[int64, *subscription]
}

// subscription links a session and a channel.
type subscription struct {
	session *Session
	channel *channel
	// previous and next are its neighbors in the session's subscriptionList.
	previous, next *subscription
}

// find returns the subscription of s, or nil. ch may be nil.
func (ch *channel) find(s *Session) (sub *subscription) {
	switch {
	case ch == nil:
	case ch.first.session == s:
		sub = &ch.first
	case ch.others != nil:
		sub, _ = ordered.Get(ch.others, s.ID)
	}
	return sub
}

// add returns a new subscription of s.
func (ch *channel) add(s *Session) *subscription {
	if ch.len() == 0 {
		ch.first = subscription{session: s, channel: ch}
		return &ch.first
	}
	if ch.others == nil {
		ch.others = new(ordered.Map[int64, *subscription])
	}
	sub := &subscription{session: s, channel: ch}
	ordered.Add(ch.others, s.ID, sub)
	return sub
}

// remove removes the subscription of s, which must exist.
func (ch *channel) remove(s *Session) {
	switch {
	case ch.first.session == s:
		ch.first = subscription{}
	case ordered.Len(ch.others) == 1:
		ch.others = nil
	default:
		ordered.Remove(ch.others, s.ID)
	}
}

// len returns the number of subscribers.
func (ch *channel) len() (count int) {
	if ch.first.session != nil {
		count++
	}
	if ch.others != nil {
		count += ordered.Len(ch.others)
	}
	return count
}

// subscribers iterates over the sessions in subscription order. The channel must not be modified
// during the iteration.
func (ch *channel) subscribers() iter.Seq[*Session] {
	return func(yield func(*Session) bool) {
		if ch.first.session != nil && !yield(ch.first.session) || ch.others == nil {
			return
		}
		for _, sub := range ordered.All(ch.others) {
			if !yield(sub.session) {
				return
			}
		}
	}
}

// subscriptionList holds a session's subscriptions of one kind, oldest first. It needs no index,
// because the registry finds a channel by its name.
type subscriptionList struct {
	first, last *subscription
	count       int
}

func (l *subscriptionList) add(sub *subscription) {
	l.link(l.last, sub)
	l.last = sub
	l.count++
}

func (l *subscriptionList) remove(sub *subscription) {
	l.link(sub.previous, sub.next)
	l.count--
}

// link makes two subscriptions neighbors. Nil stands for that end of the list.
func (l *subscriptionList) link(previous, next *subscription) {
	if previous == nil {
		l.first = next
	} else {
		previous.next = next
	}
	if next == nil {
		l.last = previous
	} else {
		next.previous = previous
	}
}
