package engine_test

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ember-cluster/ember/member/internal/engine"
)

func BenchmarkAcquire(b *testing.B) {
	m, _ := startWithState(b, stateless(), stateless())
	for _, count := range []int{64, 1 << 16} { // the second touches all slots
		b.Run("keys="+strconv.Itoa(count), func(b *testing.B) { benchmarkAcquire(b, m, count) })
	}
}

func benchmarkAcquire(b *testing.B, m *engine.Member, count int) {
	var keys []string
	for i := range count {
		keys = append(keys, "user:"+strconv.Itoa(i))
	}
	var starts atomic.Int64
	b.ReportAllocs()
	b.ResetTimer()
	b.RunParallel(func(pb *testing.PB) {
		ctx := b.Context()
		for i := int(starts.Add(9973)); pb.Next(); i++ {
			release, err := m.Acquire(ctx, keys[i&(count-1)])
			if err != nil {
				b.Error(err)
				return
			}
			release()
		}
	})
}

// BenchmarkClock is the part of Acquire that checks the lease.
func BenchmarkClock(b *testing.B) {
	for b.Loop() {
		time.Now()
	}
}

// A table has a map of records for each slot. It exports and imports them one by one.
type table [engine.Slots]map[uint64][92]byte

const recordSize = 100

func (t *table) state() *engine.State {
	return &engine.State{
		Export: func(_ context.Context, slot int, w io.Writer) error {
			record := make([]byte, 0, recordSize)
			for key, value := range t[slot] {
				if _, err := w.Write(append(binary.BigEndian.AppendUint64(record, key), value[:]...)); err != nil {
					return err
				}
			}
			return nil
		},
		Import: func(_ context.Context, slot int, r io.Reader) error {
			t[slot] = map[uint64][92]byte{}
			for record, buffered := make([]byte, recordSize), bufio.NewReader(r); ; {
				if _, err := io.ReadFull(buffered, record); errors.Is(err, io.EOF) {
					return nil
				} else if err != nil {
					return err
				}
				t[slot][binary.BigEndian.Uint64(record)] = [92]byte(record[8:])
			}
		},
		Drop: func(_ context.Context, slot int) error {
			t[slot] = nil
			return nil
		},
	}
}

// BenchmarkMoveGigabyte moves ten million records of 100 bytes between two members, over an encrypted
// connection. It reports how long a request waits that arrives just when its slot closes: a client
// asks for the next slot to move again and again, and follows it to the target.
func BenchmarkMoveGigabyte(b *testing.B) {
	const perSlot = 1_000_000_000/recordSize/engine.Slots + 1
	var keyIn [engine.Slots]string
	for i, missing := 0, engine.Slots; missing > 0; i++ {
		if key := strconv.Itoa(i); keyIn[engine.SlotOf(key)] == "" {
			keyIn[engine.SlotOf(key)] = key
			missing--
		}
	}
	tables := [2]*table{{}, {}}
	for slot := range engine.Slots {
		tables[0][slot] = make(map[uint64][92]byte, perSlot)
		for key := range uint64(perSlot) {
			tables[0][slot][key] = [92]byte{byte(key)}
		}
	}
	source, target := startWithState(b, tables[0].state(), tables[1].state())
	var waits []time.Duration
	for b.Loop() {
		moved := make(chan error, 1)
		go func() { moved <- source.HandOver(b.Context(), target.View().Self, all) }()
		for slot := engine.Slots - 1; slot >= 0 && len(moved) == 0; { // the highest slots move first
			began := time.Now()
			release, err := source.Acquire(b.Context(), keyIn[slot])
			if err == nil {
				release()
				time.Sleep(100 * time.Microsecond) //nolint:forbidigo // the client's pace
				continue
			}
			mustAcquire(b, target, keyIn[slot])()
			waits = append(waits, time.Since(began))
			for ; slot >= 0; slot-- {
				if _, arrived := target.Holds(keyIn[slot]); !arrived {
					break
				}
			}
		}
		if err := <-moved; err != nil || len(tables[1][0]) != perSlot {
			b.Fatalf("HandOver gave %v, and slot 0 has %d records", err, len(tables[1][0]))
		}
		source, target, tables[0], tables[1] = target, source, tables[1], tables[0]
	}
	slices.Sort(waits)
	b.ReportMetric(float64(len(waits))/float64(b.N), "waits/op")
	b.ReportMetric(waits[len(waits)/2].Seconds()*1000, "median-wait-ms")
	b.ReportMetric(waits[len(waits)-1].Seconds()*1000, "longest-wait-ms")
}
