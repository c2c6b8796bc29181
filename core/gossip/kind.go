package gossip

// IsPing reports whether a payload is a ping or a ping-req. Message statistics count pings, pongs
// and gossip separately; gossip is everything else.
func IsPing(payload []byte) bool { return isOneOf(payload, ping, pingReq) }

// IsPong reports whether a payload is an ack or a nack.
func IsPong(payload []byte) bool { return isOneOf(payload, ack, nack) }

func isOneOf(payload []byte, a, b messageKind) bool {
	return len(payload) > 0 && (messageKind(payload[0]) == a || messageKind(payload[0]) == b)
}
