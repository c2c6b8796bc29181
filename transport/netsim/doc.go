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
// # Tunnels
//
// With Profile.Tunnels, the datagrams of a link share one connection, as in package udp with TLS.
// They are never reordered, duplicated or corrupted. A lost one is retransmitted, and later ones
// wait for it. After two seconds without progress all of them are dropped, and the next datagram
// pays for a new handshake. A cut in either direction stops the tunnel.
//
// # Differences from package udp
//
//   - A segment is one write of up to 16 KiB, and is lost as a whole. There is no congestion
//     control, and the random loss of acknowledgements is not modelled. The same rate of loss
//     therefore slows a real stream more.
//   - Condition.MTU compares the size of that write. Real TCP may also join small writes into a
//     packet that is too large.
//   - Bandwidth belongs to a link, whereas a real host's links share its network card.
//   - Streams have no TLS handshake, which costs another round trip, and no certificate is refused.
//   - By default a stream opens within 5 s and holds 64 MiB, against 2 s and 8 MiB, and its SYN is
//     first retransmitted after 200 ms, against 1 s. It gives up a silent peer after ResetAfter,
//     whereas Linux retransmits for about 15 minutes. SetStreams and UseTCP change these.
//   - Nothing limits the number of inbound streams, the datagrams that wait for a socket or a
//     tunnel, or the time that a peer takes to read a closed stream.
//   - A tunnel is not closed when it is idle, and outlasts the restart of a process.
//
// # TCP
//
// The timeouts of streams suit step functions, whose real transport sets them. An ordinary program gets only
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
