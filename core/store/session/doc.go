// Package session holds a node's state for each client connection: its user, its subscriptions, the
// keys that it watches and the keys that it caches. It is an implementation package and no API: its
// names can change in any release.
//
// A Session is one connection. The Registry holds all sessions and the tables that refer to them:
//
//	            ┌── sessions       by ID, in connection order
//	            ├── subscriptions  channel, pattern, shard channel ⇄ sessions   SUBSCRIBE
//	Registry ───┼── watches        key ⇄ sessions                               WATCH
//	            ├── tracked keys   key ⇄ sessions, oldest evicted first         CLIENT TRACKING
//	            ├── prefixes       prefix ⇄ sessions                            … BCAST
//	            └── monitors       sessions                                     MONITOR
//
// Every table is indexed in both directions, so a closed connection leaves nothing behind (see
// Registry.Check). Tables are iterated in insertion order, which makes deliveries deterministic.
// Session.Retained counts the memory held for a session, and the node limits it.
//
// The node calls the registry after each change of a key, and at the start and end of each command.
// The registry sends pushes through the Outbox.
//
// Sources: the Redis documentation of transactions
// (https://redis.io/docs/latest/develop/interact/transactions/), pub/sub
// (https://redis.io/docs/latest/develop/interact/pubsub/) and client-side caching
// (https://redis.io/docs/latest/develop/reference/client-side-caching/), and the behaviour of Redis
// 7.
package session
