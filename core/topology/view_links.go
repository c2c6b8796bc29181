package topology

import "github.com/ember-cluster/ember/core/resp"

// WriteLinks writes the reply to CLUSTER LINKS, with the fields of Redis 7.2 in its order. The
// buffer sizes are always 0, because the send buffers belong to the driver.
func (v *View) WriteLinks(w *resp.Writer) {
	var links []Link
	if v.Links != nil {
		links = v.Links()
	}
	w.Array(len(links))
	for i := range links {
		direction := "to"
		if links[i].Inbound {
			direction = "from"
		}
		w.Map(6)
		w.BulkString("direction")
		w.BulkString(direction)
		w.BulkString("node")
		w.Bulk(links[i].Node.AppendHex(nil))
		w.BulkString("create-time")
		w.Int(links[i].CreatedWall)
		w.BulkString("events")
		w.BulkString("r")
		w.BulkString("send-buffer-allocated")
		w.Int(0)
		w.BulkString("send-buffer-used")
		w.Int(0)
	}
}
