// Package server runs a core.Node on real sockets, a real disk and a real clock. It changes no
// process-wide state, so several servers can share a process. Open recovers the node and opens its
// ports, and Run serves until its context ends. Packages daemon and ember are its two callers.
//
// Its parts are config (start-up settings), clientio (client connections), relay (the primary
// port), wal (the two logs on disk), nodedir (the rules of the directory) and logging.
//
// # The event loop
//
// One goroutine, the loop, owns the node. All other goroutines pass their input to it:
//
//	TLS clients ─► tlsPorts ─┐ after the handshake
//	                         ▼
//	clients ─────────► clientio.Driver ─┐                      ┌─► one write per client
//	other nodes ─► bus ─────► mailbox ──┼─► loop ─► node.Step ─┼─► datagrams, streams
//	disk ────────► syncers ─► mailbox ──┘                      └─► log records
//
// With the epoll driver, the loop also reads the streams of the bus itself, so that a replicated
// write involves no other thread, and it may poll briefly instead of sleeping (see clientio).
//
// In each iteration the loop takes everything that has arrived and gives the input of all clients
// to the node as one batch. Under load, iterations become larger rather than more frequent, so more
// commands share the fixed costs: waking up, reading the clock, and the memory latency that the
// node hides by prefetching. There is no batching delay: an idle loop handles the first command
// immediately. Only published messages may wait briefly for others (publish_batch.go).
//
// The loop reads the clock for each step, after it has received the step's input. It never waits
// for a disk, a client or a peer: each log syncs in its own goroutine, the driver queues what a
// client's socket does not accept, and the bus never blocks.
//
// # The disk
//
// The directory holds two logs: the node log has the node's identity and the cluster configuration,
// and the data log has the keys. Records reach the page cache before the replies of their step are
// sent, so only a machine crash can lose them. appendfsync decides when they are synced (package
// wal). At start-up a goroutine reads the keys while the loop already takes part in the cluster
// (loading.go). Package nodedir decides whether they come from the log, a dump or an AOF of Redis.
//
// If a log fails, the node rejects the commands that need it and keeps serving the others. The
// syncer reopens the log as soon as the disk allows.
//
// # The cluster bus
//
// The cluster port is open for UDP and TCP on every bind address. With a cluster secret, package
// internal/seal wraps each port, which reduces the datagram size available to the node. INFO stats
// counts rejected and dropped messages (cluster_bus_*), and rejections are logged periodically.
//
// A goroutine resolves the seed peers that are given by host name (formation.go), and the names
// that missing members announce (member_names.go).
//
// # Limits
//
// Clients and peers cannot make the process hold unbounded memory. A client's input is limited to
// one read ahead of the node, and then by the node's own limits. Its output is limited by
// backpressure and finally by client-output-buffer-limit. maxclients limits connections, and the
// mailbox limits bus messages. Each client gets a bounded share of an iteration.
//
// A node divides its open file limit, so that a flood of connections to one port cannot take the
// descriptors of the others or of its logs. The logs, the HTTP port and the connections that the
// node opens get 128. The cluster port gets a sixteenth, from 128 to 4,096 but at most a quarter,
// in equal parts for each bind address. Beyond that, a new connection replaces the oldest that has
// sent nothing, or else is reset. Clients, including relayed ones, get the rest. A single node with
// port 0 opens no bus, unless it has cluster-port or seed-peers.
//
// Clients with slow commands take turns, and the node answers its peers in between. If others are
// waiting, a client's next command also waits for an eighth of the time of its slow one, at most
// 100 ms, so that their writes can commit.
//
// # Settings
//
// Package core/store/settings parses the settings that CONFIG SET can change, and reconfigure applies
// them. CONFIG REWRITE writes all settings to the file that the node was started with.
//
// # Where to look
//
//	Does a node start from its log, a dump or an AOF?  nodedir/start_rule.go, nodedir/dump_record.go
//	How does it adopt a Redis Cluster's nodes.conf?    nodedir/take_over.go, bootstrap/nodes_conf.go
//	When is a write synced to disk?                    storage/logdriver/machine.go (plan)
//	What happens when a disk fills up?                 ballast.go
//	When is memory returned to the system?             daemon/scavenger.go
//	Where is a client's TLS encrypted?                 tls_ports.go, clientio/tls_records.go
//	How does any node lead a client to the primary?    relay/doc.go
package server
