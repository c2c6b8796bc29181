package replies

import (
	"bytes"
	"slices"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/store/keyspace"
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

// writeEvents are events that a node publishes only for a change. As in Redis, some others, such as
// those of LTRIM and PFMERGE, are published even if nothing has changed.
var writeEvents = []string{
	"set", "del", "incrby", "lpush", "rpush", "lpop", "rpop", "sadd", "srem", "zadd", "zrem", "xadd", "rename_to", "expired", "evicted",
}

// showsWrite reports whether the first notification in some output must stem from a write. Its
// event follows the lengths and the name of the channel.
func showsWrite(output []byte) bool {
	_, notification, _ := bytes.Cut(output, []byte("\r\nmessage\r\n"))
	lines := bytes.SplitN(notification, []byte("\r\n"), 5)
	return len(lines) == 5 && slices.Contains(writeEvents, string(lines[3]))
}

func (b *boot) forgetSubscriber(client core.ClientID) {
	b.subscribers = slices.DeleteFunc(b.subscribers, func(s subscriber) bool { return s.client == client })
}
