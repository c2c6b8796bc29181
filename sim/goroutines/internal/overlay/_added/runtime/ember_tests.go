package runtime

import (
	"internal/emberabi"
	"internal/stringslite"
)

// EmberOmitGoroutine gives the caller's later goroutines the names that they would have if it had
// started one now. So a subtest keeps its switches and random numbers when others are left out.
func EmberOmitGoroutine() { getg().ember.children++ }

// EmberTakeCompeted reports whether goroutines have competed since the last call.
func EmberTakeCompeted() bool {
	p := emberOf(getg())
	competed := p.competed
	p.competed = false
	return competed
}

// emberOrders has a bit for each pair of sites that the program has visited one after the other.
var emberOrders struct {
	pairs     [emberabi.OrderBytes]byte
	site      uint16 // the latest
	goroutine uint64 // that has visited it
}

func emberNoteOrder(gp *g, site uint16) {
	o := &emberOrders
	pair := emberMix(uint64(o.site)<<17 | uint64(site)<<1 | uint64(bool2int(gp.goid == o.goroutine)))
	o.pairs[pair/8%emberabi.OrderBytes] |= 1 << (pair % 8)
	o.site, o.goroutine = site, gp.goid
}

// EmberOrders returns the argument of emberabi.ReportOrders.
func EmberOrders() string { return string(emberOrders.pairs[:]) }

// emberHasChosen is set once the seed has chosen something for the tests, other than a switch.
var emberTestsHaveBegun, emberHasChosen bool

// EmberHasChosen reports whether another seed could change the tests even if no goroutines compete.
func EmberHasChosen() bool { return emberHasChosen }

// EmberUseGenerator is called for each number from a generator of math/rand. That counts as a choice,
// because the initializer of any module may have seeded the generator.
func EmberUseGenerator() { emberNoteChoice() }

// emberOwnPrefix returns a prefix of the names of all functions in the tested package's module.
func emberOwnPrefix() string {
	prefix := emberTested
	_, line, _ := stringslite.Cut(modinfo, "\nmod\t")
	if module, _, _ := stringslite.Cut(line, "\t"); module != "" && stringslite.HasPrefix(prefix, module) {
		prefix = module
	}
	for i := len(prefix) - 1; i >= 0 && prefix[i] != '/'; i-- {
		if prefix[i] == '.' { // the linker escapes it
			prefix = prefix[:i]
		}
	}
	return prefix
}

// emberNoteChoice is called when the seed chooses a case of a select, the order of a map, a random
// number, the time of day or when a finalizer runs. Before the tests, only the choices for the tested
// package's module count, because nearly every binary has an initializer that makes one.
func emberNoteChoice() {
	if emberHasChosen || emberTested == "" || !emberCanStop(getg()) {
		return
	}
	own := emberOwnPrefix()
	var stack [emberStackDepth]uintptr
	for _, pc := range stack[:callers(1, stack[:])] {
		function := funcname(findfunc(pc - 1))
		isIn := func(prefix string) bool { return stringslite.HasPrefix(function, prefix) }
		switch {
		case isIn("runtime."), isIn("time."):
		case isIn("testing."): // it reads the clock for each test
			return
		case emberTestsHaveBegun, isIn(own):
			emberHasChosen = true
			return
		}
	}
}
