package lua

import "strings"

// memory estimates the bytes that a machine's values use. Go's collector frees them; the estimate
// exists to enforce a limit identically on every platform. It grows with each allocation. Only when
// it reaches the limit does the machine walk the reachable values to discount garbage.
type memory struct {
	allocated, limit int
	// spare is the argument of AllowExcess, or nil.
	spare func(allocated, wanted int) int
	// checkAt is the limit, plus the excess that is allowed until the machine asks spare again.
	checkAt int
	// overLimit is set when allocated has passed checkAt. That interrupts the slice so that Run
	// can recount. workLeft is the work that the slice had left at that point.
	overLimit bool
	workLeft  int
	visits    uint32
}

// DefaultMemoryLimit is the memory limit of a new machine, in bytes.
const DefaultMemoryLimit = 64 << 20

const notEnoughMemory = "not enough memory"

// SetMemoryLimit sets the number of bytes that the machine's values may use.
func (m *Machine) SetMemoryLimit(bytes int) { m.limit, m.checkAt, m.spare = bytes, bytes, nil }

// AllowExcess lets the values pass the limit, until the next SetMemoryLimit, as long as spare reports
// free memory. spare gets the bytes that are allocated and wanted, and returns how many more would fit.
func (m *Machine) AllowExcess(spare func(allocated, wanted int) int) { m.spare = spare }

// Memory returns the number of bytes that the machine's values use.
func (m *Machine) Memory() int {
	m.count()
	return m.allocated
}

// bytesPerWork is the number of bytes that can be allocated, copied or compared for one unit of
// work.
const bytesPerWork = 32

// charge accounts for an allocation: against the memory limit, and as work, because every byte
// that is allocated is also written.
func (m *Machine) charge(bytes int) {
	m.work -= bytes / bytesPerWork
	m.allocated += bytes
	if m.allocated > m.checkAt && !m.overLimit {
		m.overLimit, m.workLeft, m.work = true, m.work, 0
	}
}

// enforceLimit recounts memory and resumes the interrupted slice. It raises an error if the
// reachable values exceed the limit.
func (m *Machine) enforceLimit() {
	m.overLimit, m.work = false, m.work+m.workLeft
	if !m.fits(0) {
		m.raise(Plain(notEnoughMemory))
		m.count()
		m.overLimit = false
	}
}

// Reserve returns an error if allocating bytes more would exceed the limit.
func (m *Machine) Reserve(bytes int) error {
	if m.allocated+bytes > m.checkAt && !m.fits(bytes) {
		return Plain(notEnoughMemory)
	}
	return nil
}

// fits reports whether the reachable values and bytes more are within the limit or the spare memory.
func (m *Machine) fits(bytes int) bool {
	if inExcess := m.checkAt > m.limit; inExcess && m.extend(bytes) {
		return true
	}
	m.count()
	m.checkAt = m.limit
	return m.allocated+bytes <= m.limit || m.extend(bytes)
}

// extend raises checkAt if there is spare memory for bytes more. It allows only a quarter of the rest,
// because values can take more than their estimate.
func (m *Machine) extend(bytes int) bool {
	const leastRest = 1 << 20
	if m.spare == nil {
		return false
	}
	rest := m.spare(m.allocated, bytes+leastRest) - bytes
	if rest < leastRest {
		return false
	}
	m.checkAt = m.allocated + bytes + rest/4
	return true
}

// count sets allocated to the size of the reachable values. It visits each value once.
func (m *Machine) count() {
	m.visits++
	v := visitor{visit: m.visits, work: &m.work}
	v.see(Value{ref: m.Globals})
	v.see(Value{ref: m.strings})
	for c := m.running; c != nil; c = c.outer {
		v.see(Value{ref: c})
	}
	for len(v.queued) > 0 {
		next := v.queued[len(v.queued)-1]
		v.queued = v.queued[:len(v.queued)-1]
		v.scan(next)
	}
	m.allocated = v.bytes
}

// visitor sums the sizes of the values that it has not yet marked.
type visitor struct {
	visit  uint32
	bytes  int
	work   *int
	queued []Value // marked, but not yet scanned
	depth  int     // of the values that are being scanned
}

// maxScanDepth is the nesting down to which a visitor scans a value at once. Queuing every element of a
// long list would take memory just when little is left.
const maxScanDepth = 16

func (v *visitor) see(value Value) {
	switch x := value.ref.(type) {
	case *String:
		if x.seen != v.visit {
			x.seen = v.visit
			v.bytes += stringBytes + len(x.text)
		}
	case *Table:
		if x != nil && x.seen != v.visit {
			x.seen = v.visit
			v.scan(value)
		}
	case *Function:
		if x.seen != v.visit {
			x.seen = v.visit
			v.scan(value)
		}
	case *Coroutine:
		if x.seen != v.visit {
			x.seen = v.visit
			v.scan(value)
		}
	}
}

// scan counts a marked table, function or coroutine and sees what it refers to, or else queues it.
// A script can link any of them into a chain that is too long for Go's stack.
func (v *visitor) scan(value Value) {
	if v.depth == maxScanDepth {
		v.queued = append(v.queued, value)
		return
	}
	v.depth++
	switch x := value.ref.(type) {
	case *Table:
		v.table(x)
	case *Function:
		v.function(x)
	case *Coroutine:
		v.coroutine(x)
	}
	v.depth--
}

func (v *visitor) function(f *Function) {
	v.bytes += functionBytes
	if p := f.proto; p != nil && p.loaded != nil && p.loaded.seen != v.visit {
		p.loaded.seen = v.visit
		v.bytes += p.loaded.bytes
	}
	for _, c := range f.upvalues {
		if c.seen != v.visit {
			c.seen = v.visit
			v.see(c.value)
		}
	}
}

func (v *visitor) coroutine(c *Coroutine) {
	v.bytes += len(c.stack)*valueBytes + len(c.frames)*frameBytes
	for i := range c.stack {
		v.see(c.stack[i])
	}
	for i := range c.frames {
		v.bytes += int(c.frames[i].buffered) * bufferUnit
		if f := c.frames[i].function; f != nil {
			v.see(Value{ref: f})
		}
	}
}

const (
	functionBytes = 80
	frameBytes    = 112
	// bufferUnit is the unit of frame.buffered, in bytes.
	bufferUnit = 1 << 10
)

// loadedChunk is the memory of a chunk that a script has compiled. All its functions share it.
type loadedChunk struct {
	bytes int
	seen  uint32
}

// chargeTo makes the function and those nested in it count as a loaded chunk.
func (p *proto) chargeTo(loaded *loadedChunk) {
	p.loaded = loaded
	for _, nested := range p.functions {
		nested.chargeTo(loaded)
	}
}

// copyStrings copies the string constants of the function and of those nested in it. They are parts of
// the source, so one that outlives its function would keep the source alive without being charged for it.
func (p *proto) copyStrings() {
	for _, constant := range p.constants {
		if s, ok := constant.ref.(*String); ok {
			s.text = strings.Clone(s.text)
		}
	}
	for _, nested := range p.functions {
		nested.copyStrings()
	}
}

// capturingFunction is the memory of a builtin that refers to up to two values.
type capturingFunction struct {
	function Function
	cells    [2]cell
	upvalues [2]*cell
}

// capturing is Builtin for a Go function that refers to values, which then count as reachable.
func (m *Machine) capturing(f *capturingFunction, run Builtin, values ...Value) Value {
	for i, v := range values {
		f.cells[i].value, f.upvalues[i] = v, &f.cells[i]
	}
	f.function = Function{id: m.nextID(), builtin: run, upvalues: f.upvalues[:len(values)]}
	m.charge(functionBytes)
	return Value{ref: &f.function}
}

func (v *visitor) table(t *Table) {
	v.bytes += tableBytes + len(t.list)*valueBytes + len(t.nodes)*nodeBytes
	*v.work -= (len(t.list) + len(t.nodes)) / 8
	if t.meta != nil {
		v.see(Value{ref: t.meta})
	}
	for i := range t.list {
		v.see(t.list[i])
	}
	for i := range t.nodes {
		if t.nodes[i].value.ref != nil {
			v.see(t.nodes[i].key)
			v.see(t.nodes[i].value)
		}
	}
}
