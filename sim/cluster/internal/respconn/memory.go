package respconn

import (
	"strings"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/linearizability"
)

// Memory allocates the strings of replies, which are numerous and live until the run ends.
type Memory struct{ texts strings.Builder }

// textsAtOnce is the size of an allocation, in bytes.
const textsAtOnce = 8 << 10

// text copies p into the current allocation.
func (m *Memory) text(p []byte) string {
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

// Model converts a reply to the checker's type, which does not distinguish RESP2 from RESP3.
func (m *Memory) Model(v *resp.Value) linearizability.Reply {
	switch v.Kind {
	case resp.KindNull:
		return linearizability.Reply{Kind: linearizability.Nil}
	case resp.KindSimple:
		return linearizability.Reply{Kind: linearizability.Status, Text: m.text(v.Str)}
	case resp.KindError:
		return linearizability.Reply{Kind: linearizability.Error, Text: m.text(v.Str)}
	case resp.KindInteger, resp.KindBool:
		return linearizability.Reply{Kind: linearizability.Integer, Int: v.Int}
	case resp.KindArray, resp.KindSet, resp.KindMap:
		reply := linearizability.Reply{Kind: linearizability.Array}
		if len(v.Array) > 0 {
			reply.Items = make([]linearizability.Reply, len(v.Array))
		}
		for i := range v.Array {
			reply.Items[i] = m.Model(&v.Array[i])
		}
		return reply
	}
	return linearizability.Reply{Kind: linearizability.Bulk, Text: m.text(v.Str)}
}
