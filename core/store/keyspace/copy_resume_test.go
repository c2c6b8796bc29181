package keyspace

import (
	"fmt"
	"testing"

	"pgregory.net/rapid"
)

// restart replaces the source by one with another seed, which follows the same copy, and resumes
// that.
func (d *databaseCopy) restart(t *rapid.T) {
	old := d.source
	next := &databaseCopy{reader: New(rapid.Uint64().Draw(t, "seed"))}
	all := old.CopyAll()
	for !all.Done() {
		next.deliver(t, all.Page(nil, 1000))
	}
	d.source = next.reader
	d.source.progress = old.progress
	d.cursor = d.source.ResumeCopy()
}

func TestResumedCopyAgreesWithItsSource(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		d := &databaseCopy{source: New(rapid.Uint64().Draw(t, "seed")), reader: New(1)}
		for range 20 {
			d.change(t)
		}
		d.source.FollowCopy(true)
		d.cursor = d.source.CopyAll()
		page := d.source.AppendCopyOrder(nil)
		for pages := 0; !d.cursor.Done(); pages++ {
			d.cursor.maxWhole = rapid.SampledFrom([]int64{0, 100, maxWhole}).Draw(t, "whole")
			page = d.cursor.Page(page, rapid.SampledFrom([]int{1, 50, 200}).Draw(t, "limit"))
			d.deliver(t, page)
			d.source.CopiedPage(page)
			page = nil
			for pages < 100 && rapid.IntRange(0, 3).Draw(t, "change") == 0 {
				d.change(t)
			}
			if pages < 100 && rapid.IntRange(0, 5).Draw(t, "restart") == 0 {
				d.restart(t)
				page = d.source.AppendCopyOrder(nil)
			}
		}
		d.check(t)
	})
}

// All keys are in one slot, as in standalone mode, so each process walks them in another order.
func TestResumedCopyRepeatsOnlyItsLastPage(t *testing.T) {
	const keys, limit, restarts = 2000, 2000, 4
	value := make([]byte, 100)
	var pages [][]byte
	copied := 0
	for boot := range restarts + 1 {
		s := New(uint64(boot))
		for i := range keys {
			s.Apply(Mutation{Kind: Set, Key: fmt.Appendf(nil, "{a}%04d", i), Value: value, Slot: 15495})
		}
		s.FollowCopy(true)
		for _, page := range pages {
			s.CopiedPage(page)
		}
		cursor := s.ResumeCopy()
		if cursor == nil {
			cursor = s.CopyAll()
		}
		for page := s.AppendCopyOrder(nil); !cursor.Done() && copied < (boot+1)*keys*len(value)/restarts; page = nil {
			page = cursor.Page(page, limit)
			pages = append(pages, page)
			copied += len(page)
		}
		if done := cursor.Done(); done != (boot == restarts) {
			t.Fatalf("after %d bytes of pages and %d restarts, the copy is done: %t", copied, boot, done)
		}
	}
}
