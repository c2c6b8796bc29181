package ancestry

import "testing"

// example returns the tree of the package's documentation.
func example() *Tree {
	var t Tree
	t.Begin(7, Position{})
	t.Begin(8, Position{Epoch: 7, Number: 100})
	t.Begin(9, Position{Epoch: 7, Number: 101})
	return &t
}

func at(epoch, number uint64) Position { return Position{Epoch: epoch, Number: number} }

func TestContains(t *testing.T) {
	for _, c := range []struct {
		end, p Position
		want   bool
	}{
		{at(8, 101), at(7, 100), true},
		{at(8, 101), at(7, 101), false},
		{at(9, 103), at(7, 101), true},
		{at(9, 103), at(8, 101), false},
		{at(9, 103), at(7, 102), false},
		{at(9, 102), at(9, 103), false},
		{Position{}, at(7, 1), false},
		{at(12, 200), at(7, 102), true}, // the origin of epoch 12 is unknown
	} {
		if got := example().Contains(c.end, c.p); got != c.want {
			t.Errorf("Contains(%v, %v) = %t", c.end, c.p, got)
		}
	}
}

func TestACommitCoversOnlyItsAncestors(t *testing.T) {
	tree := example()
	tree.Commit(at(9, 102), 9)
	if !tree.Committed(at(7, 101)) || tree.Committed(at(7, 102)) || tree.Committed(at(8, 101)) || tree.Committed(at(9, 103)) {
		t.Error("committing 9/102 must commit 7/101, and neither 7/102, 8/101 nor 9/103")
	}
	if got := tree.LastCommitted(at(8, 101), 9); got != at(7, 100) {
		t.Errorf("the last committed position of 8/101 is %v", got)
	}
	if got := tree.LastCommitted(at(7, 102), 8); got != (Position{}) {
		t.Errorf("the primaries up to epoch 8 have committed %v", got)
	}
}
