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

// recentStrings holds the latest short string for each recentIndex.
type recentStrings [1 << recentBits]*String

const recentBits = 10

// recentIndex hashes the start, the middle and the end of a string. It is much faster than hashOf,
// and a collision costs only an allocation.
func recentIndex[Text string | []byte](text Text) uint32 {
	const multiplier = 0x9e37_79b1 // Knuth, TAOCP 6.4
	hash := uint32(len(text))
	if last := len(text) - 4; last >= 0 {
		hash = (hash + word(text)) * multiplier
		hash = (hash + word(text[last/2:])) * multiplier
		hash += word(text[last:])
	} else {
		for i := range len(text) {
			hash = hash<<8 | uint32(text[i])
		}
	}
	return hash * multiplier >> (32 - recentBits)
}

// word returns the first four bytes of text.
func word[Text string | []byte](text Text) uint32 {
	return uint32(text[3])<<24 | uint32(text[2])<<16 | uint32(text[1])<<8 | uint32(text[0])
}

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
	recent := &m.recent[recentIndex(part)]
	if s := *recent; s == nil || s.text != part {
		*recent = &String{text: strings.Clone(part)}
	}
	return Value{ref: *recent}
}

// NewBytes is NewString for a copy of text.
func (m *Machine) NewBytes(text []byte) Value {
	if len(text) > maxShared {
		return m.NewString(string(text))
	}
	m.charge(stringBytes + len(text))
	recent := &m.recent[recentIndex(text)]
	if s := *recent; s == nil || s.text != string(text) {
		*recent = &String{text: string(text)}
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
