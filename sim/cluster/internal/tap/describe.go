package tap

import "fmt"

var replicationNames = map[Kind]string{
	Beacon: "beacon", Entries: "entries", Page: "page", Yield: "yield", State: "state", Sync: "sync", Synced: "synced",
	Standing: "standing", Offer: "offer",
}

// DescribeReplication formats a message between the members of a shard. It returns "" if the
// payload is malformed, or only a part of a message.
func DescribeReplication(payload []byte) string {
	var m Message
	if isWhole := len(payload) > 0 && payload[0] == 0; !isWhole || !m.readReplication(payload[1:]) {
		return ""
	}
	text := fmt.Sprintf("%s epoch=%d", replicationNames[m.Kind], m.Epoch)
	switch m.Kind {
	case Beacon:
		text += fmt.Sprint(" committed=", m.Committed)
	case Entries:
		text += fmt.Sprint(" after=", m.After.Number, " committed=", m.Committed)
	case State:
		text += fmt.Sprint(" match=", m.Match, " durable=", m.Durable)
	}
	return text
}
