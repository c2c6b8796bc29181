package command

import (
	"bytes"
	"math"
	"slices"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/keyspace"
)

// Continuation is the remainder of a long-running command. Each call does a bounded amount of work;
// wall is the current time in Unix milliseconds. The last call returns the whole reply in one or
// more parts, which the caller may keep.
type Continuation func(wall int64) (reply [][]byte, done bool)

const (
	// keysAtOnce is the largest keyspace that KEYS scans without yielding. For a larger one it
	// scans keysPerPiece keys at a time.
	keysAtOnce   = 4096
	keysPerPiece = 1024
	// partSize is the approximate size of each part of a long reply, in bytes.
	partSize = 256 << 10
)

// matchingKeys implements KEYS. It scans a large keyspace incrementally, with the guarantees of
// SCAN: a key that exists throughout is returned exactly once, and one that is added or deleted
// meanwhile may be returned.
func matchingKeys(c *Context) {
	w := keyWalk{space: c.allData(), database: c.Session.Database, pattern: c.Args[1], began: c.Wall}
	if c.Space.MayHaveExpired(c.Wall) {
		c.Server.HideExpired(c.Wall)
	}
	if c.keyCount() > c.Space.Scale().Of(keysAtOnce) && !c.InTransaction {
		kept := w
		kept.pattern = bytes.Clone(w.pattern)
		c.Server.Continue(kept.next)
		return
	}
	c.Work += c.keyCount() * scanWork
	start := c.Reply.Len()
	for !w.step(c.Wall, math.MaxInt32, c.Reply.Bulk) {
	}
	c.Reply.Insert(start, func() { c.Reply.Array(w.found) })
}

// keyWalk collects the keys that match a pattern.
type keyWalk struct {
	space    *keyspace.Space
	database int
	pattern  []byte
	// began is the wall time at the start. The walk returns keys that expire later, because the
	// expiry floor does not cover them.
	began  int64
	cursor uint64
	found  int
	// parts hold the matching keys, already encoded. Only the last part grows.
	parts []resp.Writer
}

func (w *keyWalk) next(wall int64) (reply [][]byte, done bool) {
	if !w.step(min(wall, w.began), w.space.Scale().Of(keysPerPiece), w.take) {
		return nil, false
	}
	return w.reply(), true
}

// step scans roughly the given number of keys, and reports whether the scan is complete.
func (w *keyWalk) step(wall int64, keys int, take func(key []byte)) (done bool) {
	all := string(w.pattern) == "*" // the only pattern that also matches the empty key
	var wanted func(key []byte) bool
	if !all {
		prefix := literalPrefix(w.pattern) // rejects most keys much faster
		wanted = func(key []byte) bool { return bytes.HasPrefix(key, prefix) && globMatch(w.pattern, key, false) }
	}
	w.cursor = w.space.ScanMatching(w.database, w.cursor, keys, wanted, func(key []byte, value keyspace.Value) {
		// No key is pinned in standalone mode, where the slot is another.
		present := !value.Expired(wall) || !w.space.Standalone() && w.space.Pinned(slots.Of(key), key)
		if present && (all || globMatch(w.pattern, key, false)) {
			take(key)
			w.found++
		}
	})
	return w.cursor == 0
}

func (w *keyWalk) take(key []byte) {
	last := len(w.parts) - 1
	if last < 0 || len(w.parts[last].Buf) >= w.space.Scale().Of(partSize) {
		w.parts = append(w.parts, resp.Writer{})
		last++
	}
	part := &w.parts[last]
	if cap(part.Buf)-len(part.Buf) < len(key)+16 { // append would copy a part many times
		part.Buf = slices.Grow(part.Buf, min(3*len(part.Buf), partSize-len(part.Buf))+len(key)+16)
	}
	part.Bulk(key)
}

func (w *keyWalk) reply() [][]byte {
	var head resp.Writer
	head.Array(w.found)
	reply := [][]byte{head.Buf}
	for i := range w.parts {
		reply = append(reply, w.parts[i].Buf)
	}
	return reply
}
