package engine

import (
	"context"
	"testing"
)

// A full sync has no record for an empty export, so the slot's first record may be a later write.
func TestWriteDoesNotApplyToAStaleValue(t *testing.T) {
	value := "stale"
	service := State{
		Apply: func(_ int, entry []byte) []byte { value += string(entry); return nil },
		Drop:  func(context.Context, int) error { value = ""; return nil },
	}
	a := &applier{runner: &taskRunner{local: &local{}, service: service}}
	a.reset()
	a.add(record{kind: writeRecord, slot: 1, data: []byte("a")})
	a.add(record{kind: writeRecord, slot: 1, data: []byte("b")})
	if err := a.workOff(t.Context()); err != nil || value != "ab" {
		t.Errorf("the value is %q; %v", value, err)
	}
}
