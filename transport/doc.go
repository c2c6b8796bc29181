// Package transport defines the interface through which the nodes of a cluster communicate:
// datagrams, which may be lost, duplicated and reordered, and streams, which deliver bytes in order
// or break. It is part of Ember's supported API.
//
// Package transport/udp implements it with UDP and TCP, and transport/netsim in the simulator. Both
// pass the contract tests in transport/internal/transporttest. A bus reports these states of a stream:
//
//	OpenStream ───► opening ─── refused, timeout ──────────────────────┐
//	                   │                                               ▼
//	                   └── StreamOpened ──► open ─── closed, reset ─► StreamClosed
//	                                         ▲        or too slow
//	a peer's OpenStream ── StreamOpened ─────┘
//	                        (inbound)
package transport
