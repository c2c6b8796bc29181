package engine_test

import (
	"strconv"
	"testing"
	"time"

	"github.com/ember-cluster/ember/member/internal/engine"
)

// Each member takes slots of every other one, so each claim races with all the rest.
func TestClaimsOfDisjointRangesAllSucceed(t *testing.T) {
	const size = 5
	for seed := range uint64(3) {
		c := newCluster(seed, size)
		c.await(t, c.names...)
		for i, name := range c.names {
			c.must(t, func(done func(error)) { c.member(name).Claim([]engine.Range{{First: 100 * i, Last: 100*i + 99}}, done) })
			c.await(t, c.names...)
		}
		before := c.highestEpoch("m1")
		succeeded := 0
		for i, name := range c.names {
			var ranges []engine.Range
			for owner := range size {
				ranges = append(ranges, engine.Range{First: 100*owner + i, Last: 100*owner + i})
			}
			c.member(name).Claim(ranges, func(err error) {
				if succeeded++; err != nil {
					t.Errorf("seed %d: %s: %v", seed, name, err)
				}
			})
		}
		c.Run(c.Now() + 5*time.Second)
		if used := c.highestEpoch("m1") - before; succeeded != size || used > size {
			t.Errorf("seed %d: %d of %d claims have ended, and have used %d epochs", seed, succeeded, size, used)
		}
	}
}

func TestClaimTakesFromMoreOwnersThanFitIntoAProposal(t *testing.T) {
	c := newCluster(1, 18)
	c.await(t, c.names...)
	for i, name := range c.names {
		c.must(t, func(done func(error)) { c.member(name).Claim([]engine.Range{{First: i, Last: i}}, done) })
	}
	c.await(t, c.names...)
	m := c.member("m18")
	c.must(t, func(done func(error)) { m.Claim([]engine.Range{all}, done) })
	if got := slotCount(m.View(), m.View().Self); got != engine.Slots {
		t.Errorf("m18 owns %d slots", got)
	}
}

// highestEpoch returns the highest epoch of an owner in a member's view.
func (c *cluster) highestEpoch(name string) (epoch uint64) {
	for key := range 2000 { // enough to meet the owners of the slots below 500
		epoch = max(epoch, c.member(name).View().Owner(strconv.Itoa(key)).Epoch)
	}
	return epoch
}

func slotCount(view *engine.View, id engine.ID) (count int) {
	for _, r := range view.SlotsOf(id) {
		count += r.Last - r.First + 1
	}
	return count
}
