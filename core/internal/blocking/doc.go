// Package blocking keeps the clients that are blocked by commands such as BLPOP. When one of its
// keys gets data, a blocked command is retried after the command that added them, and before any
// other:
//
//	BLPOP a b 0 ─► no data ─► blocked on a and b ◄─ still no data ─┐
//	                               │                               │
//	RPUSH b x ─► b is ready ───────┴─► retry, oldest first ────────┴─► reply
//
// A client is also unblocked by its timeout, by CLIENT UNBLOCK, and when this node stops serving
// the slot.
package blocking
