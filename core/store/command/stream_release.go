package command

import (
	"cmp"
	"math"

	"github.com/ember-cluster/ember/core/store/keyspace"
)

// This file implements XNACK, and XREADGROUP CLAIM, which delivers released and idle entries again.
//
// A released entry is pending for releasedConsumer. Its delivery time is a small serial number, so
// that it sorts before all other entries, in the order of release.

var releasedConsumer = []byte(keyspace.ReleasedConsumer)

func isReleased(consumer []byte) bool { return string(consumer) == keyspace.ReleasedConsumer }

// isIdle reports whether a pending entry has been idle for some milliseconds, or is released.
func (c *Context) isIdle(e keyspace.PendingEntry, idle int64) bool {
	return idle <= 0 || c.Wall-e.Delivered >= idle || isReleased(e.Consumer)
}

// nextDelivery returns a delivery count plus one. XNACK FATAL sets the greatest, which stays.
func nextDelivery(count uint64) uint64 { return min(count, math.MaxInt64-1) + 1 }

var releaseSpec = &Spec{
	Name: "xnack", Arity: -7, Flags: Write | Fast, Categories: StreamCategory, Keys: oneKey("RW update"),
	Group: "stream", Since: "8.8.0", Summary: "Releases pending entries, so that any consumer can claim them at once.",
	Complexity: "O(log(N)) for each entry",
	Arguments: []Argument{
		{Name: "key", Type: KeyArgument}, groupArgument,
		{Name: "mode", Type: OneOf, Arguments: []Argument{token("SILENT", ""), token("FAIL", ""), token("FATAL", "")}},
		idsArgument,
		{Name: "count", Type: IntegerArgument, Token: "RETRYCOUNT", Optional: true},
		{Name: "force", Type: TokenArgument, Token: "FORCE", Optional: true},
	},
	Run: streamRelease,
}

const (
	errReleaseMode     Error = "ERR mode must be SILENT, FAIL, or FATAL"
	errReleaseCount    Error = "ERR numids must be a positive integer"
	errReleaseMismatch Error = "ERR number of IDs doesn't match numids"
	errReleaseIDs      Error = "ERR syntax error, expected IDS keyword"
	errRetryCount      Error = "ERR Invalid RETRYCOUNT value, must be >= 0"
)

// releaseOptions are the arguments of XNACK.
type releaseOptions struct {
	// silent does not count the last delivery, and force also releases entries that are not
	// pending.
	silent, force bool
	// deliveries is the new delivery count, or -1 to keep it.
	deliveries int64
	ids        [][]byte
}

func (o *releaseOptions) parse(mode []byte, args [][]byte) error {
	switch o.deliveries = -1; {
	case isWord(mode, "silent"):
		o.silent = true
	case isWord(mode, "fatal"):
		o.deliveries = math.MaxInt64
	case !isWord(mode, "fail"):
		return errReleaseMode
	}
	for ; len(args) > 0; args = args[1:] {
		switch word := args[0]; {
		case isWord(word, "force"):
			o.force = true
		case isWord(word, "ids") && len(args) > 1:
			count, ok := keyspace.ParseInteger(args[1])
			if !ok || count < 1 {
				return errReleaseCount
			} else if count > int64(len(args)-2) {
				return errReleaseMismatch
			}
			o.ids, args = args[2:2+count], args[1+count:]
		case isWord(word, "retrycount") && len(args) > 1:
			var ok bool
			if o.deliveries, ok = keyspace.ParseInteger(args[1]); !ok {
				return errNotInteger
			} else if o.deliveries < 0 {
				return errRetryCount
			}
			args = args[1:]
		default:
			return Error("ERR Unrecognized XNACK option '" + cString(word) + "'")
		}
	}
	if o.ids == nil {
		return errReleaseIDs
	}
	return nil
}

// streamRelease implements XNACK.
func streamRelease(c *Context) {
	key, name := c.Args[1], c.Args[2]
	stream, _, ok := c.findStream(key)
	if !ok {
		return
	}
	var o releaseOptions
	group, found := groupNamed(stream, name)
	err := o.parse(c.Args[3], c.Args[4:])
	if !found {
		err = noKeyOrGroup(key, name)
	}
	if err != nil {
		c.fail(err)
		return
	}
	ids, ok := c.parseIDs(o.ids)
	if !ok {
		return
	}
	released := make([]keyspace.PendingEntry, 0, fewEntries)
	serial := storedNumber(group, releasedConsumer)
	counts := newRepeatedIDs[uint64](ids) // a repeated ID sees the effect of its first release
	for _, id := range ids {
		e, pending := group.PendingEntry(id)
		if !pending && !(o.force && hasEntry(&stream, id)) {
			continue
		}
		count, again := counts[id]
		if !again {
			count = e.Deliveries
		}
		if o.deliveries >= 0 {
			count = uint64(o.deliveries)
		} else if o.silent && count > 0 {
			count--
		}
		serial++
		counts.set(id, count)
		released = append(released, keyspace.PendingEntry{ID: id, Delivered: serial, Deliveries: count})
	}
	if c.Reply.Int(int64(len(released))); len(released) > 0 {
		change := c.beginStream()
		change.Consumer(name, releasedConsumer, serial, -1)
		c.setPending(key, change, name, releasedConsumer, released)
	}
}

// claimable returns the pending entries that XREADGROUP CLAIM delivers, longest idle first. If
// there are none, it records in r when the next of the others becomes idle.
func (r *streamRead) claimable(c *Context, key []byte, stream keyspace.StreamView, group keyspace.StreamGroup) []keyspace.PendingEntry {
	// Few entries are needed if none is idle, and more than the limit if some have been deleted.
	const growth = 16
	limit := int(min(cmp.Or(r.limit, math.MaxInt32), math.MaxInt32))
	first := c.Space.OldestPending(c.Slot, key, group, 1)
	// The common case of a consumer that polls.
	if len(first) == 1 && !c.isIdle(first[0], r.minIdle) {
		if _, complete := r.claimableAmong(c, stream, group, first); complete {
			c.chargeElements(min(limit, growth, group.PendingCount()))
			return nil
		}
	}
	for count := min(limit, growth); ; {
		oldest := c.Space.OldestPending(c.Slot, key, group, count)
		c.chargeElements(len(oldest))
		entries, complete := r.claimableAmong(c, stream, group, oldest)
		if complete || len(oldest) == group.PendingCount() {
			return entries
		}
		if count < limit {
			count = min(growth*count, limit)
		} else {
			count *= growth
		}
	}
}

// claimableAmong is claimable for the oldest pending entries. complete is set if later ones cannot
// change the result.
func (r *streamRead) claimableAmong(
	c *Context, stream keyspace.StreamView, group keyspace.StreamGroup, oldest []keyspace.PendingEntry,
) (entries []keyspace.PendingEntry, complete bool) {
	released, waits := 0, false // a released entry is idle whatever its time
	if consumer, found := group.Consumer(releasedConsumer); found {
		released = consumer.PendingCount()
	}
	for _, e := range oldest {
		if isReleased(e.Consumer) {
			released--
		}
		if !c.isIdle(e, r.minIdle) {
			if left := r.minIdle - max(c.Wall-e.Delivered, 0); r.idleIn == 0 || left < r.idleIn {
				r.idleIn = left
			}
			waits = true
		} else if hasEntry(&stream, e.ID) {
			entries = append(entries, e)
		}
		if waits && released == 0 || r.limit > 0 && int64(len(entries)) == r.limit {
			return entries, true
		}
	}
	return entries, false
}

// writeDelivery writes an entry for XREADGROUP CLAIM, with its idle time and its deliveries so far.
func (c *Context) writeDelivery(entry keyspace.StreamEntry, idle int64, deliveries uint64) {
	c.Reply.Array(4)
	c.writeEntryParts(entry)
	c.Reply.Int(idle)
	c.Reply.Int(int64(deliveries))
}
