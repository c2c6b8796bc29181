package lua

import "strings"

// Allocation is most of the time of a typical script, so the machine shares short strings and lends
// builtins a buffer in which to build new ones.

const (
	// maxShared is the length of the longest string that is shared.
	maxShared = 32
	// maxKeptBuffer is the size of the largest buffer that is lent again.
	maxKeptBuffer = 64 << 10
)

// recentStrings holds the latest short string for each remainder of the hash.
type recentStrings [1024]*String

const stringBytes = 40

// NewString returns a string value and accounts for its memory.
func (m *Machine) NewString(text string) Value {
	m.charge(stringBytes + len(text))
	return Value{ref: &String{text: text}}
}

// NewSubstring is NewString for a part of a longer string. It copies the part, because the part
// would otherwise keep the whole string alive without being charged for it.
func (m *Machine) NewSubstring(part string) Value {
	if len(part) > maxShared {
		return m.NewString(strings.Clone(part))
	}
	m.charge(stringBytes + len(part))
	hash := hashOf(part)
	recent := &m.recent[hash%uint32(len(m.recent))]
	if s := *recent; s == nil || s.hash != hash || s.text != part {
		*recent = &String{text: strings.Clone(part), hash: hash}
	}
	return Value{ref: *recent}
}

// NewBytes is NewString for a copy of text.
func (m *Machine) NewBytes(text []byte) Value {
	if len(text) > maxShared {
		return m.NewString(string(text))
	}
	m.charge(stringBytes + len(text))
	hash := hashOf(text)
	recent := &m.recent[hash%uint32(len(m.recent))]
	if s := *recent; s == nil || s.hash != hash || s.text != string(text) {
		*recent = &String{text: string(text), hash: hash}
	}
	return Value{ref: *recent}
}

// Buffer returns an empty buffer, which Built takes back.
func (m *Machine) Buffer() (buffer []byte) {
	buffer, m.buffer = m.buffer, nil
	return buffer
}

// Built is NewBytes for text that was built in a Buffer. The caller must not use it afterwards.
func (m *Machine) Built(text []byte) Value {
	if cap(text) <= maxKeptBuffer {
		m.buffer = text[:0]
	}
	return m.NewBytes(text)
}
