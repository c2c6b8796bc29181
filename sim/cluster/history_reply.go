package cluster

import "strings"

// replyMemory is that of the texts of replies, of which there are many, and which all stay to the end.
type replyMemory struct{ texts strings.Builder }

// textsAtOnce is how much memory for texts is taken at once, in bytes.
const textsAtOnce = 8 << 10

// text returns bytes as a string. Many lie in one piece of memory, one behind the other.
func (m *replyMemory) text(p []byte) string {
	if len(p) == 0 {
		return ""
	}
	if m.texts.Cap()-m.texts.Len() < len(p) {
		m.texts = strings.Builder{}
		m.texts.Grow(max(len(p), textsAtOnce))
	}
	start := m.texts.Len()
	m.texts.Write(p)
	return m.texts.String()[start:]
}
