package clients

import (
	"slices"
	"testing"

	"github.com/ember-cluster/ember/core/internal/waits"
	"github.com/ember-cluster/ember/core/step"
)

// stalledHost holds every command until isOver is set.
type stalledHost struct {
	Host
	table   *Table
	changes uint64
	isOver  bool
	// turns is how many clients the step has time for.
	turns int
	ran   []step.ClientID
}

func (h *stalledHost) Condition(Hold) Condition { return Condition{Changes: h.changes, Over: h.isOver} }

func (h *stalledHost) IsOutOfTime() bool { return h.turns == 0 }

func (h *stalledHost) Resume(c *Client) {
	h.turns--
	if h.isOver {
		h.ran = append(h.ran, c.ID)
	} else {
		h.table.Hold(HeldByPause, c, step.Never)
	}
}

// A newer write must not overtake an older one, whose client may have given up.
func TestCommandThatIsHeldAgainKeepsItsPlace(t *testing.T) {
	for name, test := range map[string]struct {
		turns              int
		arrivesAfterChange bool
	}{
		"the step has no time for the newer one":        {turns: 1},
		"the newer one is held under the new condition": {turns: 2, arrivesAfterChange: true},
	} {
		h := &stalledHost{turns: test.turns}
		h.table = &Table{host: h, at: &step.Current{}, options: Options{Waits: &waits.Meter{}}}
		h.table.Hold(HeldByPause, &Client{ID: 1}, step.Never)
		h.table.at.Now++
		if test.arrivesAfterChange {
			h.changes++
		}
		h.table.Hold(HeldByPause, &Client{ID: 2}, step.Never)
		h.changes = 1
		h.table.Retest()
		h.isOver, h.turns = true, 2
		h.table.Retest()
		if !slices.Equal(h.ran, []step.ClientID{1, 2}) {
			t.Errorf("%s: the clients run in the order %v", name, h.ran)
		}
	}
}
