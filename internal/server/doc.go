// Package server runs a core.Node on real sockets, a real disk and a real clock. It changes no
// process-wide state, so several servers can share a process. Open recovers the node and opens its
// ports, and Run serves until its context ends. Packages daemon and ember are its two callers.
//
// Its parts are config (the settings at the start), clientio (client connections), wal (the two
// logs on disk) and logging.
//
// # The loop
//
// One goroutine, the loop, owns the node. Everything else gathers what has happened and hands it over:
//
//	clients by TLS ────► tlsGate ─┐
//	                              ▼
//	clients' sockets ──►    Driver    ─┐                       ┌─► one write per client and round
//	other nodes ───────► bus ──► mailbox ─► loop ─► node.Step ─┼─► datagrams, streams
//	disk ─────────────► journals ► mailbox ─┘    ◄── effects ──┴─► log records, made durable by a journal for each log
//
// A round is one wake-up: the loop takes all that has arrived since it last looked, and gives the bytes of all clients to the
// node as one batch. So under load rounds get larger instead of more frequent, and what a round costs (waking up, reading
// the clock, the memory latency that the node hides by working in windows) is shared by more commands.
// No input waits for a fixed time in order to be batched: an idle loop takes the first command at once.
//
// The clock is read for each step, after the input of the step was taken. Nothing in the loop waits for a disk, a client
// or a peer: a journal syncs in a goroutine of its own, a client that does not read gets one for what its socket does
// not take, and the bus never blocks.
//
// # The disk
//
// There are two logs in the directory, one of who the node is and how its cluster is configured, and one of the keys. Records are written to the
// page cache before the replies of their step leave, so that only a failure of the machine can cost any of them; when they are synced follows
// appendfsync (package wal). At the start the keys are read beside the loop, which takes part in the cluster meanwhile (loading.go).
//
// If a log fails, the node is told so, refuses what needs the log, and serves on. The journal opens the log again as soon as the disk lets it.
//
// # The bus
//
// There is a port for other nodes on every address that the node is bound to, UDP and TCP. With a cluster-secret each is wrapped by
// package transport/seal, and the node is told how much less a datagram carries. INFO's section stats has what the ports have refused or
// not sent (cluster_bus_…), and the log is told of refusals now and then.
//
// Seed peers that are given by name are looked up beside the loop (formation.go).
//
// # Bounds
//
// What others can make the process hold is bounded: the input of a client by one read ahead of the node and then by the
// node's own limits, its output by throttling its input and in the end, by client-output-buffer-limit, by closing it, the
// connections by maxclients, the bus's messages by the mailbox. No client has more than its share of a round.
//
// # Settings
//
// Those that CONFIG SET can change are package command's, which reads their values wherever they come from; reconfigure puts
// them into force. CONFIG REWRITE writes all settings to the file that the node was started with.
package server
