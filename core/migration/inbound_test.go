package migration

import (
	"encoding/binary"
	"testing"
)

// The buffer of a large item is bounded by what has arrived, whatever size the item declares, and
// the buffers that it outgrows add up to a small part of the item.
func TestInboundGrowsWithWhatArrives(t *testing.T) {
	const arrives = 80 << 20
	for _, declared := range []uint32{arrives - itemHeader, 1<<32 - 1} {
		var in inbound
		frame, outgrown, items := make([]byte, frameBytes), 0, 0
		binary.BigEndian.PutUint32(frame[1:], declared)
		for in.received < arrives {
			before := cap(in.partial)
			if err := in.take(in.received, frame, func(byte, []byte) error { items++; return nil }); err != nil {
				t.Fatal(err)
			}
			if cap(in.partial) > before && before > 2*window {
				outgrown += before
			}
			if limit := growth * (int(in.received) + 2*frameBytes); cap(in.partial) > limit {
				t.Fatalf("%d bytes are allocated after %d of %d", cap(in.partial), in.received, declared)
			}
		}
		if declared < arrives && (items != 1 || outgrown > arrives/(growth-1)) {
			t.Errorf("%d items arrived and left %d bytes of garbage", items, outgrown)
		}
	}
}
