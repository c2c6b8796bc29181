// Package publish forwards published messages to other nodes: PUBLISH to every node, SPUBLISH to
// the members of the shard. They travel on bus streams, so each node receives another's messages in
// order. As in Redis, delivery is at most once: a broken stream loses the messages in flight.
//
//	┌───────┬──────────────┬─────────────┐
//	│ shard │ channel      │ message     │
//	│ 1 B   │ length, data │ to the end  │
//	└───────┴──────────────┴─────────────┘
package publish
