package session

import (
	"slices"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/store/internal/ordered"
)

// Kind is a kind of subscription.
type Kind uint8

const (
	// Channel is a subscription to a channel (SUBSCRIBE).
	Channel Kind = iota
	// Pattern is a subscription to all channels that match a pattern (PSUBSCRIBE).
	Pattern
	// ShardChannel is a subscription to a channel of the shard that serves its slot (SSUBSCRIBE).
	ShardChannel

	kinds
)

// Subscribe adds a subscription and reports whether it is new.
func (r *Registry) Subscribe(s *Session, kind Kind, name string) bool {
	ch, ok := ordered.Get(&r.channels[kind], name)
	if s.closed || ch.find(s) != nil {
		return false
	}
	if !ok {
		ch = &channel{name: name}
		ordered.Add(&r.channels[kind], name, ch)
	}
	if !s.Subscribed() {
		r.subscribed++
	}
	s.subscriptions[kind].add(ch.add(s))
	r.retain(s, len(name)+entryOverhead)
	return true
}

// Unsubscribe removes a subscription and reports whether it existed.
func (r *Registry) Unsubscribe(s *Session, kind Kind, name string) bool {
	ch, _ := ordered.Get(&r.channels[kind], name)
	sub := ch.find(s)
	if sub != nil {
		r.cancel(kind, sub)
	}
	return sub != nil
}

// cancel removes a subscription, and its channel if it was the last.
func (r *Registry) cancel(kind Kind, sub *subscription) {
	s, ch := sub.session, sub.channel
	s.subscriptions[kind].remove(sub)
	if !s.Subscribed() {
		r.subscribed--
	}
	ch.remove(s)
	if ch.len() == 0 {
		ordered.Remove(&r.channels[kind], ch.name)
	}
	r.retain(s, -len(ch.name)-entryOverhead)
}

// SubscribedSessions returns the number of sessions that have a subscription.
func (r *Registry) SubscribedSessions() int { return r.subscribed }

// SubscribedNames returns the session's subscriptions of one kind, oldest first.
func (s *Session) SubscribedNames(kind Kind) []string {
	names := make([]string, 0, s.Subscriptions(kind))
	for sub := s.subscriptions[kind].first; sub != nil; sub = sub.next {
		names = append(names, sub.channel.name)
	}
	return names
}

// Publish sends a message to the subscribers of a channel and then to those of matching patterns,
// each in subscription order. It returns the number of deliveries. A session receives one copy for
// each matching subscription.
func (r *Registry) Publish(name, text []byte, match func(pattern string, name []byte) bool) int {
	delivered := 0
	if ch, ok := ordered.Get(&r.channels[Channel], string(name)); ok {
		delivered += r.deliver(ch, func(w *resp.Writer) { writePush(w, "message", name, text) })
	}
	for pattern, ch := range ordered.All(&r.channels[Pattern]) {
		if match(pattern, name) {
			delivered += r.deliver(ch, func(w *resp.Writer) { writePush(w, "pmessage", []byte(pattern), name, text) })
		}
	}
	return delivered
}

// PublishShard is Publish for a shard channel. Patterns do not apply.
func (r *Registry) PublishShard(name, text []byte) int {
	ch, ok := ordered.Get(&r.channels[ShardChannel], string(name))
	if !ok {
		return 0
	}
	return r.deliver(ch, func(w *resp.Writer) { writePush(w, "smessage", name, text) })
}

// deliver skips the Sentinel port, which hears only what is announced.
func (r *Registry) deliver(ch *channel, write func(*resp.Writer)) (delivered int) {
	m := message{registry: r}
	for s := range ch.subscribers() {
		if !s.Sentinel {
			m.push(s, write)
			delivered++
		}
	}
	r.Deliveries += uint64(delivered)
	return delivered
}

// Announce is Publish for one of Sentinel's events. It skips the primary port, which is only for
// applications, and the sessions for which text returns "".
func (r *Registry) Announce(name string, match func(pattern string, name []byte) bool, text func(to *Session) string) {
	announce := func(ch *channel, kind string, parts ...[]byte) {
		for s := range ch.subscribers() {
			if s.PrimaryPort {
				continue
			}
			if event := text(s); event != "" {
				m := message{registry: r}
				m.push(s, func(w *resp.Writer) { writePush(w, kind, append(parts, []byte(event))...) })
			}
		}
	}
	if ch, ok := ordered.Get(&r.channels[Channel], name); ok {
		announce(ch, "message", []byte(name))
	}
	for pattern, ch := range ordered.All(&r.channels[Pattern]) {
		if match(pattern, []byte(name)) {
			announce(ch, "pmessage", []byte(pattern), []byte(name))
		}
	}
}

func writePush(w *resp.Writer, kind string, parts ...[]byte) {
	w.Push(1 + len(parts))
	w.BulkString(kind)
	for _, part := range parts {
		w.Bulk(part)
	}
}

// DropShardChannels cancels the subscriptions to shard channels that this node no longer serves,
// and notifies the subscribers.
func (r *Registry) DropShardChannels(served func(name string) bool) {
	for _, name := range ordered.Keys(&r.channels[ShardChannel]) {
		if served(name) {
			continue
		}
		ch, _ := ordered.Get(&r.channels[ShardChannel], name)
		for _, s := range slices.Collect(ch.subscribers()) {
			r.Unsubscribe(s, ShardChannel, name)
			m := message{registry: r}
			m.push(s, func(w *resp.Writer) {
				w.Push(3)
				w.BulkString("sunsubscribe")
				w.BulkString(name)
				w.Int(int64(s.Subscriptions(ShardChannel)))
			})
		}
	}
}

// Names returns the channels or patterns that have subscribers, sorted.
func (r *Registry) Names(kind Kind) []string {
	return r.MatchingNames(kind, func(string) bool { return true })
}

// MatchingNames is Names for those that match.
func (r *Registry) MatchingNames(kind Kind, match func(name string) bool) []string {
	names := []string{}
	for name := range ordered.All(&r.channels[kind]) {
		if match(name) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// NameCount returns the number of channels or patterns that have subscribers.
func (r *Registry) NameCount(kind Kind) int { return ordered.Len(&r.channels[kind]) }

// Subscribers returns the number of subscribers of a channel or pattern.
func (r *Registry) Subscribers(kind Kind, name string) int {
	ch, ok := ordered.Get(&r.channels[kind], name)
	if !ok {
		return 0
	}
	return ch.len()
}
