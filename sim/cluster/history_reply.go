package cluster

import "strings"

// replyMemory allocates the strings of replies, which are numerous and live until the run ends.
type replyMemory struct{ texts strings.Builder }

// textsAtOnce is the size of an allocation, in bytes.
const textsAtOnce = 8 << 10

// text copies p into the current allocation.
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
