package lua

// Machine runs chunks, one at a time. Globals persist from one run to the next.
type Machine struct {
	// Globals holds the global variables.
	Globals *Table
	// strings is the metatable of all strings.
	strings *Table
	// main is the coroutine in which a run starts, and running is the current one.
	main, running *Coroutine
	// work is the number of units left in the slice.
	work int
	// granted is the work of all slices so far, including the current one.
	granted int64
	// finished is set when the run has returned or failed.
	finished bool
	results  []Value
	failure  *Failure
	// call is reused for every builtin.
	call   Call
	lastID uint32
	// recent, buffer, spareNodes and spareMatcher save allocations. Scripts cannot observe them.
	recent       recentStrings
	buffer       []byte
	spareNodes   [maxSparePower + 1][]node
	spareMatcher *matcher
	// chunk is the function that StartChunk runs.
	chunk Function
	// nextPair and nextElement are the iterators that pairs and ipairs return.
	nextPair, nextElement *Function
	// stopped is set from Stop until the next run.
	stopped bool
	memory
	random
	Compiler
}

// New returns a machine with the standard library.
func New() *Machine {
	m := &Machine{}
	m.SetMemoryLimit(DefaultMemoryLimit)
	m.Seed(0)
	m.main = &Coroutine{}
	m.running = m.main
	m.call.Machine = m
	m.Globals = m.NewTable(0, 64)
	m.openBase()
	m.openStrings()
	m.openTables()
	m.openMath()
	m.openCoroutines()
	return m
}

// nextID returns an ID for a table, function or coroutine. The ID replaces its address in hashes,
// which makes the order of pairs deterministic.
func (m *Machine) nextID() uint32 {
	m.lastID++
	return m.lastID
}

// Load returns a function that runs chunk.
func (m *Machine) Load(chunk *Chunk) Value {
	return Value{ref: &Function{id: m.nextID(), proto: chunk.main}}
}

// StartChunk is Start for the result of Load, without allocating it. Lua code has no way to refer
// to that function.
func (m *Machine) StartChunk(chunk *Chunk) {
	m.chunk.id, m.chunk.proto = m.nextID(), chunk.main
	m.Start(Value{ref: &m.chunk})
}

// Start prepares a call of function. It abandons any previous run.
func (m *Machine) Start(function Value, args ...Value) {
	m.Stop()
	*m.main = Coroutine{stack: m.main.stack, frames: m.main.frames, status: running}
	m.stopped = false
	m.finished, m.results, m.failure = false, m.results[:0], nil
	m.main.reserve(m, len(args)+1)
	m.main.stack[0] = function
	copy(m.main.stack[1:], args)
	m.grant(0)
	if err := m.enter(m.main, 0, len(args), 0, open); err != nil {
		m.raise(err)
	}
}

// keptStack is the largest stack that is kept for the next run.
const keptStack = 1 << 10

// Stop abandons the run. Lua code cannot intercept or delay that.
func (m *Machine) Stop() {
	if m.stopped {
		return
	}
	if len(m.main.stack) > keptStack {
		m.main.stack = nil
	}
	clear(m.main.stack)
	if cap(m.main.frames) > keptStack {
		m.main.frames = nil
	}
	clear(m.main.frames)
	m.main.frames = m.main.frames[:0]
	m.running, m.finished, m.stopped = m.main, true, true
}

// Run continues the run for the given units of work, and reports whether it has finished.
func (m *Machine) Run(work int) (done bool) {
	m.grant(work)
	for !m.finished {
		if m.work <= 0 {
			if !m.overLimit {
				return false
			}
			m.enforceLimit()
			continue
		}
		c := m.running
		f := &c.frames[len(c.frames)-1]
		var err error
		if f.proto != nil {
			err = m.execute(c, f)
		} else {
			err = m.resume(c, nil)
		}
		if err != nil {
			m.raise(err)
		}
	}
	return true
}

// grant replaces what is left of the slice.
func (m *Machine) grant(work int) { m.granted, m.work = m.granted+int64(work-m.work), work }

// Spent returns the units of work that the machine has done in all runs.
func (m *Machine) Spent() int64 { return m.granted - int64(m.work) }

// Results returns the function's results, or its failure. They are valid until the next run.
func (m *Machine) Results() ([]Value, *Failure) { return m.results, m.failure }

// Charge deducts work that was done outside the machine from the current slice.
func (m *Machine) Charge(work int) { m.work -= work }
