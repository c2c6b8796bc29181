// Package publish forwards published messages to other nodes: PUBLISH to every node, SPUBLISH to
// the members of the shard. They travel on bus streams, and each node delivers another's messages in
// order. As in Redis, delivery is at most once: a stream that breaks or is replaced loses the
// messages in flight.
//
//	┌───────┬───────────────┬──────────────┬─────────────┐
//	│ flags │ sequence      │ channel      │ message     │
//	│ 1 B   │ 8 B, optional │ length, data │ to the end  │
//	└───────┴───────────────┴──────────────┴─────────────┘
package publish
