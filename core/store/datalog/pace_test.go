package datalog

import (
	"fmt"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/keyspace"
)

// The clock stands still, so the writes alone must drive the rewrites.
func TestLogStaysWithinThreeTimesTheData(t *testing.T) {
	const keys, least = 2000, 100_000
	for _, c := range []struct{ valueSize, perStep int }{{1, 1}, {1000, 1}, {1000, 50}} {
		log, space := &Log{}, keyspace.New(1)
		log.Open(0, Numbers{})
		rewrite, value := NewRewrite(log, space), make([]byte, c.valueSize)
		peak, rewrites := int64(0), 0
		for i := range 10 * keys {
			key := fmt.Appendf(nil, "%d", i%keys)
			e := keyspace.Mutation{Kind: keyspace.Set, Slot: slots.Of(key), Key: key, Value: value}
			space.Apply(e)
			log.Write(&e)
			if i%c.perStep > 0 {
				continue
			}
			log.Seal()
			if rewrite.Due(100, least) {
				rewrite.Begin(false)
				rewrite.SetPageBytes(1000)
				rewrites++
			}
			rewrite.Step(time.Second, uint64(i))
			size, _ := rewrite.Size()
			peak = max(peak, size)
			for position, _, ok := log.Next(); ok; position, _, ok = log.Next() {
				log.Persisted(position)
			}
			rewrite.Persisted()
		}
		_, copied := rewrite.Copied()
		data, step := max(space.Bytes(), copied), int64(c.perStep*(c.valueSize+100))
		if rewrites < 2 || peak > 3*data+least+2*step {
			t.Errorf("%+v: %d bytes of data took up to %d in the log, with %d rewrites", c, data, peak, rewrites)
		}
	}
}

// Under appendfsync always, the marks of small pages alone exceed a small percentage.
func TestNoRewriteIsDueUntilTheDataChange(t *testing.T) {
	log, space := &Log{}, keyspace.New(1)
	log.Open(0, Numbers{})
	log.SetAlways(true)
	rewrite := NewRewrite(log, space)
	for name, change := range map[string]func(){
		"mutation":      func() { log.Write(&keyspace.Mutation{Kind: keyspace.FlushAll}) },
		"applied entry": func() { log.Add(KindApplied, 0, (&AppliedPosition{}).Append) },
	} {
		rewrite.Begin(false)
		rewrite.Step(time.Second, 0)
		for position, _, ok := log.Next(); ok; position, _, ok = log.Next() {
			log.Persisted(position)
		}
		if _, ended := rewrite.Persisted(); !ended || rewrite.Due(1, 0) {
			t.Fatalf("before the %s: the rewrite has ended: %t; another is due: %t", name, ended, rewrite.Due(1, 0))
		}
		change()
		log.Seal()
		if !rewrite.Due(1, 0) {
			t.Errorf("no rewrite is due after the %s", name)
		}
	}
}
