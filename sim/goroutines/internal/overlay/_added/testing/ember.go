package testing

import (
	"internal/emberabi"
	"runtime"
	"slices"
)

// emberSelected is set if embersim test has started this program.
var emberSelected bool

// emberSelect leaves only the test that the kernel asks for, so that -test.run and -test.skip can
// still select among its subtests.
func (m *M) emberSelect() {
	if !runtime.EmberChild() {
		return
	}
	selected, found := runtime.EmberCall(emberabi.SelectTest, runtime.EmberBeginTests()).(string)
	if !found {
		return
	}
	emberSelected = true
	if selected == emberabi.AllTests {
		m.fuzzTargets, m.examples = nil, nil
		return
	}
	matcher := newMatcher(m.deps.MatchString, *match, "-test.run", *skip)
	omits := func(name string, hasSubtests bool) bool {
		if selected != emberabi.ListTests {
			return name != selected
		}
		if _, matches, partial := matcher.fullName(nil, name); matches && (hasSubtests || !partial) {
			runtime.EmberCall(emberabi.ListTest, name)
		}
		return true
	}
	m.tests = slices.DeleteFunc(m.tests, func(t InternalTest) bool { return omits(t.Name, true) })
	m.fuzzTargets = slices.DeleteFunc(m.fuzzTargets, func(t InternalFuzzTarget) bool { return omits(t.Name, true) })
	m.examples = slices.DeleteFunc(m.examples, func(e InternalExample) bool { return omits(e.Name, false) })
	if selected == emberabi.ListTests { // the rest of TestMain expects that tests have run
		runtime.EmberCall(emberabi.Exit, 0)
	}
}

func emberEndTests() {
	runtime.EmberEndTests()
	if !emberSelected {
		return
	}
	runtime.EmberCall(emberabi.ReportOrders, runtime.EmberOrders())
	if !runtime.EmberHasChosen() {
		runtime.EmberCall(emberabi.ReportNoChoice, nil)
	}
}

// emberOmits asks the kernel whether to leave out a test or subtest that is about to begin.
func emberOmits(name string) bool {
	if !emberSelected || emberAsk(emberabi.BeginTest, name) == nil {
		return false
	}
	runtime.EmberOmitGoroutine()
	return true
}

func emberAsk(request emberabi.Request, name string) any {
	if runtime.EmberTakeCompeted() {
		runtime.EmberCall(emberabi.Compete, nil)
	}
	return runtime.EmberCall(request, name)
}

// emberReport tells the kernel of a change at once, because the run may end before the test does. A
// T without a parent is a mock.
func (c *common) emberReport(change emberabi.Request) {
	if !emberSelected || c.parent == nil {
		return
	}
	if change == emberabi.EndTest && c.skipped { // Skipped would lock, and so add a scheduling point
		emberAsk(change, c.name+" skipped")
	} else {
		emberAsk(change, c.name)
	}
}

// emberLog does the same for a line of the log.
func (c *common) emberLog(line []byte) {
	if emberSelected && c.parent != nil && c.chatty == nil {
		runtime.EmberCall(emberabi.LogInTest, string(line))
	}
}

// emberRefuse ends a test that measures what is not simulated, because its result would mean
// nothing.
func emberRefuse(name string) {
	if emberSelected {
		runtime.EmberCall(emberabi.Unsupported, name)
	}
}
