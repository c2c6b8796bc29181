// Package netsim is a simulated network that implements transport.Bus in virtual time. It is part
// of Ember's supported API.
//
// A host is identified by its IP address. Each ordered pair of hosts has a link with a latency, a
// bandwidth, and rates of loss, duplication, reordering and corruption (Profile), plus any
// temporary faults (Condition). Each link has its own random stream, such as
// "net/10.0.0.1→10.0.0.2", created on first use, so traffic on one link never affects packets on
// another. Loopback traffic is fast and never lost.
//
// The network has no clock or queue of its own. It uses the event queue of a Scheduler, which hands
// back each Delivery when it is due:
//
//	SendDatagram ──► link: lost? twice? how long? ──► Schedule(at, delivery)
//	                                                        │  virtual time passes
//	Receiver.Datagram ◄── Receive ◄── Arrive: cut? clogged? ◄┘
//
// Arrive models the wire and the receiving host's operating system, and Receive models its process.
// Deliver does both. To pause a process, a simulator holds its arrived deliveries and calls Receive
// later.
//
// # Streams
//
// Streams model TCP as applications see it, not packet by packet:
//
//   - Bytes arrive in order, split and joined into reads at random.
//   - A segment lost to random loss or a cut is retransmitted after RetransmitAfter, with
//     exponential backoff, or sooner if enough segments follow it. Later segments wait for it. The
//     sender gives up after ResetAfter, also if its bytes arrive but no acknowledgement returns.
//   - The SYN is retransmitted until it is accepted or refused, for up to ConnectTimeout.
//   - A clogged link only delays a stream, however long it stays clogged.
//   - When a slow link speeds up, the queued bytes use the new bandwidth immediately.
//   - If a peer has crashed silently or given up during a cut, the other side finds out when it
//     next sends or retransmits (the peer's operating system resets the stream), or after
//     ResetAfter, as with keep-alive probes.
//   - A reset loses the bytes in flight in both directions. Each live side is notified exactly
//     once.
//   - There is no flow control, so a sender never blocks. A stream with more than
//     StreamProfile.Buffer unread bytes is closed.
//   - TCP's checksum detects corruption, which therefore counts as loss.
//
// # TCP
//
// Those timeouts suit step functions, whose real transport sets them. An ordinary program gets only
// the timeouts that it asks for. After [Network.UseTCP], a host's ends of streams differ as
// follows, and [Network.SetTCP] sets their options:
//
//   - The SYN is retransmitted for 127 seconds, and data for about 15 minutes. Without keep-alive,
//     an idle end never times out.
//   - When the process ends, the operating system sends the remaining data and the FIN. It resets
//     the stream only if [TCP.Aborts] says so.
//   - A host that has lost power resets a stream only when it is up again and a packet arrives.
//   - The bytes that have arrived before a reset or a timeout can still be read.
package netsim
