package server

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"io"
	"math"
	"os"
	"path/filepath"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/keyspace"
)

// Reads change the LFU counters, so the data log cannot have them. A node writes them to a file
// when it stops, and the next boot sets them after the replay. They only guide eviction, so the
// file is neither synced nor verified.

const countersName = ".lfu-counters"

// lfuCounters is a sequence of entries:
//
//	slot 2 B │ counter 1 B │ length 2 B │ key
type lfuCounters []byte

const counterHeader = 5

// with appends an entry, unless the key is too long for one.
func (c lfuCounters) with(slot slots.Slot, key []byte, counter uint8) lfuCounters {
	if len(key) > math.MaxUint16 {
		return c
	}
	c = append(binary.BigEndian.AppendUint16(c, uint16(slot)), counter)
	return append(binary.BigEndian.AppendUint16(c, uint16(len(key))), key...)
}

// firstSize returns the size of the first entry, or 0 if that is incomplete.
func (c lfuCounters) firstSize() int {
	if len(c) < counterHeader {
		return 0
	}
	if size := counterHeader + int(binary.BigEndian.Uint16(c[3:])); size <= len(c) {
		return size
	}
	return 0
}

// apply sets the counters of the keys that exist, under an LFU policy.
func (c lfuCounters) apply(space *keyspace.Space) {
	for size := c.firstSize(); size > 0 && space.ByFrequency(); size = c.firstSize() {
		if slot := slots.Slot(binary.BigEndian.Uint16(c)); slot.Valid() {
			space.SetFrequency(slot, c[counterHeader:size], int64(c[2]))
		}
		c = c[size:]
	}
}

// saveCounters writes the file, after the loop has ended. A node without a data log has the
// counters in its dump.
func (s *Server) saveCounters() {
	space := s.loop.node.Space()
	if !space.ByFrequency() || !s.settings.AppendOnly || !s.loop.loader.done {
		return
	}
	path := filepath.Join(s.config.Dir, countersName)
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err == nil {
		err = cmp.Or(writeCounters(file, space), file.Close())
	}
	if err != nil {
		_ = os.Remove(path) // the next boot may need the room
		s.log.Warn("cannot save the LFU counters", "error", err)
	}
}

func writeCounters(to io.Writer, space *keyspace.Space) error {
	var counters lfuCounters
	hasRoom := func() bool { return len(counters) < dumpBuffer }
	for cursor := space.Walk(slots.All()); !cursor.Done(); {
		slot := cursor.Slot()
		cursor.Visit(hasRoom, func(key []byte, value keyspace.Value) bool {
			counters = counters.with(slot, key, uint8(space.Frequency(value)))
			return true
		})
		if hasRoom() && !cursor.Done() {
			continue
		}
		if _, err := to.Write(counters); err != nil {
			return err
		}
		counters = counters[:0]
	}
	return nil
}

// readCounters passes the file to the loop, and removes it. It fails only with errStopped.
func (ld *loader) readCounters() error {
	path := filepath.Join(ld.dir, countersName)
	file, err := os.Open(path)
	if err != nil {
		return nil
	}
	defer file.Close()
	entries := bufio.NewScanner(file)
	entries.Buffer(make([]byte, dumpBuffer), dumpBuffer)
	entries.Split(func(data []byte, _ bool) (int, []byte, error) {
		if size := lfuCounters(data).firstSize(); size > 0 {
			return size, data[:size], nil
		}
		return 0, nil, nil
	})
	for entries.Scan() {
		ld.filling.counters = append(ld.filling.counters, entries.Bytes()...)
		if len(ld.filling.counters) < batchSize {
			continue
		}
		if err := ld.nextBatch(); err != nil {
			return err
		}
	}
	_ = os.Remove(path) // outdated counters do little harm
	return nil
}
