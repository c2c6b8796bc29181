package shard

import (
	"testing"

	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/store/datalog"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/store/settings"
)

// A node that starts without room for the reserve, as after an upgrade, refuses nothing.
func TestReserveKeepsOnlyTheRoomThatItHas(t *testing.T) {
	const keys, total, margin = 1 << 20, 2 << 20, 256 << 10
	space := keyspace.New(1)
	space.Apply(keyspace.Mutation{Kind: keyspace.Set, Key: []byte("key"), Value: make([]byte, keys)})
	log := logSizes{size: keys}
	for _, c := range []struct {
		before, free  int64
		reached, fits bool
	}{
		{total, total, false, true},
		{total, keys + margin, true, true},
		{total, keys / 2, true, false},
		{keys + margin, keys + margin, false, true},
		{keys / 2, margin - 1, false, true},
	} {
		r := reserve{space: space, data: &dataLog{at: &step.Current{}, settings: &settings.Settings{}}}
		r.data.settings.DiskReserve = true
		r.data.log.Open(0, datalog.Numbers{})
		for _, free := range []int64{c.before, c.free} {
			r.report(free, total, log)
			r.update(log)
		}
		if r.reached != c.reached || r.forbidsRewrite(log) == c.fits {
			t.Errorf("%+v: reached: %t, a rewrite fits: %t", c, r.reached, !r.forbidsRewrite(log))
		}
	}
}

func TestReleasedBytesAreFreeOnlyOnceReported(t *testing.T) {
	const total, free, before, after = 8 << 20, 2 << 20, 5 << 20, 1 << 10
	r := reserve{space: keyspace.New(1), data: &dataLog{at: &step.Current{}, settings: &settings.Settings{}}}
	r.data.settings.DiskReserve = true
	r.data.log.Open(0, datalog.Numbers{})
	r.report(free, total, logSizes{size: before})
	r.onReleased(before - after)
	log := logSizes{size: after, base: after}
	if got := r.free(log); got != free {
		t.Errorf("%d bytes count as free, want %d", got, free)
	}
	if r.report(free/2, total, log); !r.wantsRewrite(log) {
		t.Error("no rewrite is wanted, although the last one has left its old records in a segment")
	}
}
