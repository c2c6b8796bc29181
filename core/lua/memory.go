package lua

// memory counts what a machine's values take, in bytes. Go's collector frees it; the count is what a limit can be held against, and it is the same on every
// machine. It grows as values are made. What has become garbage is found out when the count reaches the limit: only then all that can be reached is visited.
type memory struct {
	allocated, limit int
	// spent says that the limit is reached, so that the run looks into it before it goes on; workLeft is what the slice had left then.
	spent    bool
	workLeft int
	visits   uint32
}

const defaultLimit = 64 << 20

const notEnoughMemory = "not enough memory"

// SetMemoryLimit bounds how much the values of the machine may take, in bytes.
func (m *Machine) SetMemoryLimit(bytes int) { m.limit = bytes }

// Memory returns how much the values of the machine take, in bytes.
func (m *Machine) Memory() int {
	m.count()
	return m.allocated
}

// bytesPerWork is the number of bytes that can be allocated, copied or compared for one unit of work.
const bytesPerWork = 32

// charge accounts for an allocation: against the memory limit, and as work, because every byte
// that is allocated is also written.
func (m *Machine) charge(bytes int) {
	m.work -= bytes / bytesPerWork
	m.allocated += bytes
	if m.allocated > m.limit && !m.spent {
		m.spent, m.workLeft, m.work = true, m.work, 0
	}
}

// refill gives the slice its work back that was taken when the limit was reached. If all that can be reached is too much, the run fails.
func (m *Machine) refill() {
	m.spent, m.work = false, m.work+m.workLeft
	m.count()
	if m.allocated > m.limit {
		m.raise(Plain(notEnoughMemory))
		m.count()
		m.spent = false
	}
}

// Reserve returns an error if there is no room for so many bytes more.
func (m *Machine) Reserve(bytes int) error {
	if m.allocated+bytes > m.limit {
		m.count()
		if m.allocated+bytes > m.limit {
			return Plain(notEnoughMemory)
		}
	}
	return nil
}

const stringBytes = 40

// NewString returns a string, whose memory is counted.
func (m *Machine) NewString(text string) Value {
	m.charge(stringBytes + len(text))
	return Value{ref: &String{text: text}}
}

// count finds out how much can still be reached. It visits every value once.
func (m *Machine) count() {
	m.visits++
	v := visitor{visit: m.visits, work: &m.work}
	v.see(Value{ref: m.Globals})
	v.see(Value{ref: m.strings})
	for c := m.running; c != nil; c = c.outer {
		v.see(Value{ref: c})
	}
	for len(v.tables) > 0 {
		t := v.tables[len(v.tables)-1]
		v.tables = v.tables[:len(v.tables)-1]
		v.table(t)
	}
	m.allocated = v.bytes
}

// visitor adds up the memory of what it sees for the first time.
type visitor struct {
	visit  uint32
	bytes  int
	work   *int
	tables []*Table // to be looked into
}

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
			v.tables = append(v.tables, x)
		}
	case *Function:
		if x.seen != v.visit {
			x.seen = v.visit
			v.bytes += functionBytes
			for _, c := range x.upvalues {
				if c.seen != v.visit {
					c.seen = v.visit
					v.see(c.value)
				}
			}
		}
	case *Coroutine:
		if x.seen != v.visit {
			x.seen = v.visit
			v.bytes += len(x.stack) * valueBytes
			for i := range x.stack {
				v.see(x.stack[i])
			}
			for i := range x.frames {
				if f := x.frames[i].function; f != nil {
					v.see(Value{ref: f})
				}
			}
		}
	}
}

const functionBytes = 80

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
