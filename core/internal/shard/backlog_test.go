package shard

import (
	"slices"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/store/datalog"
)

func TestSlowDiskIsLoggedOnceAMinute(t *testing.T) {
	const limit = 4000
	var at step.Current
	at.EnableLog(true)
	var log datalog.Log
	log.Open(0, datalog.Numbers{})
	b := newBacklog(&log, &at, limit)
	for at.Now = time.Second; at.Now < 90*time.Second; at.Now += 200 * time.Millisecond {
		log.Add(datalog.Page, limit/2, func(dst []byte) []byte { return append(dst, make([]byte, limit/2)...) })
		if !b.update() || b.level != slowBacklog {
			t.Fatalf("the level is %d before the sync", b.level)
		}
		position, _, _ := log.Next()
		log.Persisted(position)
		b.update()
	}
	var got []step.LogEventKind
	for _, effect := range at.Effects {
		got = append(got, effect.News.Event)
	}
	if want := []step.LogEventKind{step.DataSlow, step.DataCaughtUp, step.DataSlow, step.DataCaughtUp}; !slices.Equal(got, want) {
		t.Errorf("%d events were logged, want %v", len(got), want)
	}
}
