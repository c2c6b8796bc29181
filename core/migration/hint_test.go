package migration

import (
	"testing"

	"pgregory.net/rapid"
)

// A frame is still on its way, so an answer without progress would make the source send it again.
func TestCatchingUpIsNotTakenForALoss(test *testing.T) {
	withEnds(test, func(t *rapid.T, w *world, from, to *end) {
		w.beginAtomic()
		from.Advance(Clock{})
		e, i := from.exports[0], to.imports[0]
		if e.out.sent == 0 {
			t.Fatal("no frame is on its way")
		}
		w.mail = nil
		e.hints.behind = true
		i.hints.behind = true
		to.Advance(Clock{})
		for _, p := range w.mail {
			if err := from.Receive(Clock{}, p.from, p.boot, p.payload); err != nil {
				t.Fatal(err)
			}
		}
		if e.hints.holdsPages() || e.lost {
			t.Errorf("the pages wait: %v; the frame counts as lost: %v", e.hints.holdsPages(), e.lost)
		}
	})
}

func TestAnswerWithoutAHintReplacesALostHintCaughtUp(t *testing.T) {
	var h hintReceiver
	h.take(hintBehind)
	h.take(window)
	if !h.holdsPages() {
		t.Fatal("the hint has no effect")
	}
	h.take(window)
	if h.holdsPages() {
		t.Error("the pages still wait")
	}
}
