package topology

import (
	"errors"
	"testing"
)

func TestPoolHasOneStateForEachVersion(t *testing.T) {
	var pool Pool
	first := testState(t)
	second, _ := first.Apply(SetSetting{Name: "name", Value: "value"})
	base, err := pool.Decode(first.Append(nil))
	if err != nil || !same(base, first) {
		t.Fatal(base, err)
	}
	delta := second.appendDelta(nil, first)
	updated, err := pool.ReadUpdate(base, delta)
	if err != nil || !same(updated, second) {
		t.Fatal(updated, err)
	}
	for _, update := range [][]byte{delta, second.Append([]byte{updateFull})} {
		for _, from := range []*State{base, first} {
			if got, err := pool.ReadUpdate(from, update); got != updated {
				t.Errorf("update of kind %d: another State, %v", update[0], err)
			}
		}
	}
	if _, err := pool.ReadUpdate(updated, delta); !errors.Is(err, ErrWrongBase) {
		t.Errorf("a known delta on another base: %v", err)
	}
	if _, err := pool.ReadUpdate(base, delta[:len(delta)-1]); err == nil {
		t.Error("a part of a known delta is accepted")
	}
}

func TestPoolDoesNotRememberAFailedCheck(t *testing.T) {
	var pool Pool
	s := testState(t).copy()
	s.nodes = nil
	for range 2 {
		if pool.Check(s) == nil {
			t.Fatal("a state without nodes passes")
		}
	}
}
