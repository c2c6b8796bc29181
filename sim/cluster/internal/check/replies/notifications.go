package replies

import (
	"bytes"
	"slices"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/sim/cluster/internal/check/monitor"
)

// Invariant: a keyspace notification, like a reply, shows only a committed write. The check knows
// which write the first notification of a subscriber shows at the least.

// subscriber is a client that has subscribed to the notifications of a key, and has got none yet.
type subscriber struct {
	client core.ClientID
	// request is its SUBSCRIBE, with the key. It shows the first write of the key since, in any
	// database.
	request
}

// recordSubscriber handles a command of the SUBSCRIBE family.
func (b *boot) recordSubscriber(client core.ClientID, r *request, channel []byte) {
	if kind, key, _ := bytes.Cut(channel, []byte("__:")); bytes.HasPrefix(kind, []byte("__keyspace@")) {
		b.subscribers = append(b.subscribers, subscriber{client, request{spec: r.spec, keys: []string{string(key)}}})
	}
}

// recordNotified records a write for the subscribers of its key.
func (b *boot) recordNotified(w monitor.Write) {
	for i := range b.subscribers {
		s := &b.subscribers[i]
		transfers := w.Kind == keyspace.Rename || w.Kind == keyspace.Copy
		if s.shows.Count == 0 && (string(w.Key) == s.keys[0] || (transfers && string(w.Value) == s.keys[0])) {
			s.shows = w.Time
		}
	}
}

// checkNotified handles the output for a client.
func (b *boot) checkNotified(client core.ClientID, output []byte) {
	for i := range b.subscribers {
		if s := &b.subscribers[i]; s.client == client && bytes.Contains(output, []byte("\r\nmessage\r\n")) {
			// Where no reply waits for a disk, the events of a long script precede its record.
			if b.ScriptSuspended() && s.shows.Count <= b.unsynced {
				s.shows.Record = 0
			}
			if !b.IsReplica() && showsWrite(output) {
				b.checkShown(&s.request)
			}
			b.forgetSubscriber(client)
			return
		}
	}
}

// showsWrite reports whether a notification must stem from a write. As in Redis, LTRIM, PFMERGE and
// HSETEX with a time in the past publish an event even if they change nothing.
func showsWrite(notification []byte) bool {
	hasEvent := func(name string) bool { return bytes.Contains(notification, []byte("\r\n"+name+"\r\n")) }
	return !slices.ContainsFunc([]string{"ltrim", "pfadd", "hset"}, hasEvent)
}

func (b *boot) forgetSubscriber(client core.ClientID) {
	b.subscribers = slices.DeleteFunc(b.subscribers, func(s subscriber) bool { return s.client == client })
}
