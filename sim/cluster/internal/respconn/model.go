package respconn

import (
	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/linearizability"
)

// Model converts a reply to the checker's type, which does not distinguish RESP2 from RESP3.
func Model(v *resp.Value) linearizability.Reply {
	switch v.Kind {
	case resp.KindNull:
		return linearizability.Reply{Kind: linearizability.Nil}
	case resp.KindSimple:
		return linearizability.Reply{Kind: linearizability.Status, Text: string(v.Str)}
	case resp.KindError:
		return linearizability.Reply{Kind: linearizability.Error, Text: string(v.Str)}
	case resp.KindInteger, resp.KindBool:
		return linearizability.Reply{Kind: linearizability.Integer, Int: v.Int}
	case resp.KindArray, resp.KindSet, resp.KindMap:
		reply := linearizability.Reply{Kind: linearizability.Array}
		if len(v.Array) > 0 {
			reply.Items = make([]linearizability.Reply, len(v.Array))
		}
		for i := range v.Array {
			reply.Items[i] = Model(&v.Array[i])
		}
		return reply
	}
	return linearizability.Reply{Kind: linearizability.Bulk, Text: string(v.Str)}
}
