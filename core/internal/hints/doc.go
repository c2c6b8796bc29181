// Package hints makes cluster clients reload the slots after a failover (cluster-failover-hints).
//
// Most clients reload only after an error or a redirect, and a primary whose machine has gone silent
// sends neither. So the primaries of the other shards each send a hint on the connections that are
// older than the failover: they answer one command with MOVED for a slot of the failed shard.
//
//	client ── SET k v ──► the owner of k    MOVED <slot of the failed shard> <its new primary>
//	client ── SET k v ──► the new primary   MOVED <slot of k> <the owner of k>
//	client ── SET k v ──► the owner of k    OK
//
// A hint names another slot than the command's, but what it says is true, so a client that patches
// its table instead of reloading it stays correct. The other forms give applications errors. After a
// MOVED to the node itself, ioredis and valkey-go close the connection, with all that waits on it.
// node-redis and valkey-go pass CLUSTERDOWN on to the application.
//
// Libraries retry only some commands after a redirect, so a hint answers only a plain command on
// keys that has arrived alone. They also limit the redirects of a command, go-redis to three, and a
// retry may use another connection of their pool. A node therefore pauses after a hint before it
// gives the same host another one for a command in the same slot.
package hints
