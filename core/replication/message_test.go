package replication

import (
	"bytes"
	"errors"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ember-cluster/ember/core/wire"
)

// Messages survive a round trip, and no other bytes decode.
func FuzzMessages(f *testing.F) {
	after := Position{3, 300}
	entries := appendEntry(nil, after, &Entry{Position{3, 302}, []byte("abc")})
	entries = appendEntry(entries, Position{3, 302}, &Entry{Position{4, 303}, nil})
	for _, m := range []message{
		{kind: messageBeacon, epoch: 4, stamp: time.Second, committed: 7},
		{kind: messageEntries, epoch: 4, stamp: -1, committed: 7, syncID: 1, pages: 2, after: after, data: entries},
		{kind: messagePage, epoch: 4, stamp: 1, syncID: 1, pages: 2, after: after, last: true, data: []byte("page")},
		{kind: messageYield, epoch: 4, stamp: 1, since: 3},
		{kind: messageSync, epoch: 4, stamp: 1, synced: 7},
		{kind: messageSynced, epoch: 4, stamp: 1, syncID: 5, synced: 7},
		{kind: messageOffer, epoch: 4, stamp: 1, revision: 2, boot: 3, after: Position{Epoch: 4, Number: 9}},
		{kind: messageState, epoch: 4, stamp: 1, since: 3, moves: 1, matched: true, syncID: 5, pages: 6, match: 7, durable: 8, applied: after, end: Position{9, 10}},
	} {
		encoded := m.append(nil)
		if len(encoded) > maxHeader+len(m.data) {
			f.Errorf("%+v takes %d bytes", m, len(encoded))
		}
		f.Add(encoded)
	}
	f.Fuzz(func(t *testing.T, payload []byte) {
		m, err := decodeMessage(payload)
		var typed *wire.Error
		switch {
		case err != nil && !errors.As(err, &typed):
			t.Errorf("%x: %v", payload, err)
		case err == nil && !bytes.Equal(m.append(nil), payload):
			t.Errorf("%x is read as %+v", payload, m)
		}
	})
}

// New rejects a grace period that is too short for the clock drift.
func TestGraceMustCoverClockDrift(t *testing.T) {
	for _, c := range []struct {
		lease, grace time.Duration
		drift        int64
		ok           bool
	}{
		{10 * time.Second, 15 * time.Second, 200_000, true}, // PacificA's own
		{10 * time.Second, 15*time.Second - 1, 200_000, false},
		{time.Second, 1500 * time.Millisecond, 100_000, true},
		{time.Second, 1500 * time.Millisecond, 200_001, false},
		{time.Second, time.Second, 0, true},
		{time.Second, time.Second - 1, 0, false},
		{time.Hour, 3 * time.Hour, 500_000, true},
	} {
		o := DefaultOptions()
		o.Lease, o.Grace, o.Drift = c.lease, c.grace, c.drift
		if _, err := New(nil, o, Start{}); (err == nil) != c.ok {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

// Arbitrary messages cause no panic and break no invariant.
func TestArbitraryMessagesKeepInvariants(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := &stage{options: DefaultOptions()}
		s.begin()
		s.run(time.Second)
		small := func(name string) uint64 { return rapid.Uint64Range(0, 6).Draw(t, name) }
		place := func(name string) Position { return Position{small(name + "'s epoch"), small(name)} }
		for range rapid.IntRange(1, 20).Draw(t, "messages") {
			from, to := s.actors[rapid.IntRange(0, 2).Draw(t, "from")], s.actors[rapid.IntRange(0, 2).Draw(t, "to")]
			if to.machine.PrimaryTerm() > 0 && rapid.Bool().Draw(t, "write") {
				to.machine.Append(s.now, []byte("x"), 1+small("effects"))
			}
			m := message{
				kind: byte(rapid.IntRange(1, 5).Draw(t, "kind")), epoch: 4, stamp: s.now, committed: small("committed"), syncID: small("copy"), pages: small("pages"), after: place("after"),
				last: rapid.Bool().Draw(t, "last"), since: small("since"), moves: 1, matched: rapid.Bool().Draw(t, "aligned"), match: small("agreed"), durable: small("kept"),
				applied: place("applied"), end: place("end"),
			}
			if m.kind == messageEntries {
				for after := m.after; rapid.Bool().Draw(t, "entry"); {
					e := Entry{Position: Position{small("epoch"), after.Number + 1 + small("numbers")}, Data: []byte("y")}
					m.data = appendEntry(m.data, after, &e)
					after = e.Position
				}
			}
			malformed := m.kind == messagePage && m.syncID == 0
			if err := to.machine.Receive(s.now, from.id, 1, m.append(nil)); (err != nil) != malformed {
				t.Fatalf("%+v: %v", m, err)
			}
			to.machine.Advance(s.now)
			if err := to.machine.Check(); err != nil {
				t.Fatalf("%+v: %v\n%v", m, err, to.machine)
			}
		}
	})
}
