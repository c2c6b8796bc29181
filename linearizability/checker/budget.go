package checker

// budget counts down the steps of a search. Applying an operation to one world costs a step, and so
// do comparisonsPerStep comparisons of two worlds, which take about as long.
type budget struct {
	left int
	// spent is set once a request for steps has been denied. The search result is then no proof.
	spent bool
	// collisions counts comparisons of states that had the same hash but differed.
	collisions int
}

// take deducts n steps and reports whether that many were left.
func (b *budget) take(n int) bool {
	if b.spent || b.left < n {
		b.left, b.spent = 0, true
		return false
	}
	b.left -= n
	return true
}

// comparisonsPerStep is the number of world comparisons that cost one step. Fewer are free.
const comparisonsPerStep = 64

// compare deducts the cost of comparing that many worlds and reports whether the budget covered it.
// A nil budget is unlimited.
func (b *budget) compare(worlds int) bool {
	return worlds < comparisonsPerStep || b == nil || b.take(worlds/comparisonsPerStep)
}

// collide records a hash collision, and deducts a step for every comparisonsPerStep of them.
func (b *budget) collide() {
	if b == nil {
		return
	}
	if b.collisions++; b.collisions%comparisonsPerStep == 0 {
		b.take(1)
	}
}
