package checker

import (
	"cmp"
	"slices"
	"time"
)

// call is an operation prepared for the search.
type call struct {
	Attempt
	operation *Operation
	// begins and returns bound the instant at which the call takes effect. They are the operation's
	// Call and its Return (or Never), unless narrow has set both to the witness's instant.
	begins, returns time.Duration
	// class is the same for optional calls that do the same, or 0. A walk applies those in the
	// order in which they began, because any other order has the same results.
	class int
}

// partition is a part of a history that can be checked by itself, because no operation uses keys
// both inside and outside it.
type partition struct {
	// keys are sorted. A world holds their values in this order.
	keys []string
	// calls are sorted by begins, then by operation ID.
	calls []*call
	// pruned is set once the unknown writes that nobody has seen are removed from calls.
	pruned bool
}

// split returns the partitions of a history, ordered by their first key. It omits failed operations
// and reads without a reply.
func split(history []Operation) []*partition {
	calls := make([]*call, 0, len(history))
	memory := make([]call, len(history))
	keys := newKeyNumbers()
	for i := range history {
		o, c := &history[i], &memory[i]
		if o.Outcome == Failed || o.Outcome != OK && o.Reads {
			continue
		}
		*c = call{operation: o, Attempt: Attempt{Number: i, Places: keys.join(o.Keys), Answered: o.Outcome == OK}}
		c.widen()
		calls = append(calls, c)
	}
	return keys.assemble(calls)
}

// widen restores the call's full interval.
func (c *call) widen() {
	c.begins, c.returns = c.operation.Call, c.operation.Return
	if c.operation.Outcome == Unknown {
		c.returns = Never
	}
}

// narrow pins the call to the witness's instant, if that lies within its interval.
func (c *call) narrow(witness Log) {
	if at, ok := witness(c.operation.ID); ok && c.begins <= at && at <= c.returns {
		c.begins, c.returns = at, at
	}
}

// keyNumbers numbers the keys of a history in order of appearance, and groups those that occur in
// the same operation.
type keyNumbers struct {
	names   []string
	numbers map[string]int
	groups  groups
	memory  []int // backing array of the slices that join returns
}

func newKeyNumbers() *keyNumbers { return &keyNumbers{numbers: map[string]int{}} }

// join puts the keys of one operation in the same group and returns their numbers.
func (k *keyNumbers) join(names []string) []int {
	from := len(k.memory)
	for _, name := range names {
		number := k.number(name)
		k.memory = append(k.memory, number)
		k.groups.join(k.memory[from], number)
	}
	return k.memory[from:len(k.memory):len(k.memory)]
}

// number returns the number of a key, assigning one if necessary.
func (k *keyNumbers) number(name string) int {
	number, ok := k.numbers[name]
	if !ok {
		number = len(k.names)
		k.numbers[name] = number
		k.names = append(k.names, name)
		k.groups = append(k.groups, number)
	}
	return number
}

// assemble distributes calls over partitions. It replaces the key numbers in each call's Places
// with positions in the partition.
func (k *keyNumbers) assemble(calls []*call) []*partition {
	sorted := make([]int, len(k.names))
	for number := range sorted {
		sorted[number] = number
	}
	slices.SortFunc(sorted, func(a, b int) int { return cmp.Compare(k.names[a], k.names[b]) })
	positions := make([]int, len(k.names))
	byRoot := make([]*partition, len(k.names))
	var all []*partition
	for _, number := range sorted {
		root := k.groups.find(number)
		p := byRoot[root]
		if p == nil {
			p = &partition{}
			byRoot[root] = p
			all = append(all, p)
		}
		positions[number] = len(p.keys)
		p.keys = append(p.keys, k.names[number])
	}
	counts := make([]int, len(k.names)) // calls per group, by root
	for _, c := range calls {
		counts[k.groups.find(c.Places[0])]++
	}
	for root, p := range byRoot {
		if p != nil {
			p.calls = make([]*call, 0, counts[root])
		}
	}
	for _, c := range calls {
		p := byRoot[k.groups.find(c.Places[0])]
		for i, number := range c.Places {
			c.Places[i] = positions[number]
		}
		c.Distinct = distinct(c.Places)
		p.calls = append(p.calls, c)
	}
	for _, p := range all {
		p.sort()
	}
	return all
}

// sequential reports whether no two calls overlap, so that only one order is possible.
func (p *partition) sequential() bool {
	for i := 1; i < len(p.calls); i++ {
		if p.calls[i-1].returns >= p.calls[i].begins {
			return false
		}
	}
	return true
}

// appendIDs appends the IDs of the partition's operations to ids.
func (p *partition) appendIDs(ids []uint64) []uint64 {
	for _, c := range p.calls {
		ids = append(ids, c.operation.ID)
	}
	return ids
}

func (p *partition) sort() {
	slices.SortFunc(p.calls, func(a, b *call) int {
		if a.begins != b.begins {
			return cmp.Compare(a.begins, b.begins)
		}
		return cmp.Compare(a.operation.ID, b.operation.ID)
	})
}

// narrow pins the calls to the witness's instants.
func (p *partition) narrow(witness Log) {
	for _, c := range p.calls {
		c.narrow(witness)
	}
	p.sort()
}

// widen restores the full interval of every call.
func (p *partition) widen() {
	for _, c := range p.calls {
		c.widen()
	}
	p.sort()
}

// widenUnknown restores the full interval of the calls with unknown outcomes, and reports whether
// the witness had pinned any of them.
func (p *partition) widenUnknown() (widened bool) {
	for _, c := range p.calls {
		if c.operation.Outcome == Unknown && c.returns != Never {
			c.widen()
			widened = true
		}
	}
	p.sort()
	return widened
}

// distinct returns positions sorted and without duplicates.
func distinct(positions []int) []int {
	if ascending(positions) {
		return positions
	}
	sorted := slices.Clone(positions)
	slices.Sort(sorted)
	return slices.Compact(sorted)
}

// ascending reports whether positions is strictly increasing.
func ascending(positions []int) bool {
	for i := 1; i < len(positions); i++ {
		if positions[i-1] >= positions[i] {
			return false
		}
	}
	return true
}

// groups is a union-find structure with path halving. Each element holds its parent, and a root is
// its own parent.
type groups []int

// newGroups returns count sets of one element each.
func newGroups(count int) groups {
	g := make(groups, count)
	for number := range g {
		g[number] = number
	}
	return g
}

// find returns the root of the set that contains number.
func (g groups) find(number int) int {
	for g[number] != number {
		g[number] = g[g[number]]
		number = g[number]
	}
	return number
}

func (g groups) join(a, b int) { g[g.find(b)] = g.find(a) }
