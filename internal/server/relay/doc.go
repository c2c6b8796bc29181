// Package relay leads the clients of the primary port to the primary, in standalone mode.
//
//	                  the client's node                       the primary
//	client ──► primary port ─► pump ─► channel ═══ link ═══ channel ─► guest ─► PipeDriver
//	client ───────────────────────────────────────────────► primary port ─────► Driver
//
// A link is a stream of the cluster bus, so the bus authenticates and encrypts it. It carries all
// clients of one node, each in a channel. The relay copies bytes and knows nothing of commands. The
// primary's driver sees an ordinary client with its real address, and applies all limits. Its loop
// reads and writes the link itself, once for many clients. A client that has connected to the
// primary itself is passed to the driver, and costs nothing extra.
//
// # Changes of the primary
//
// A client waits until the primary has accepted its channel. Nothing of it has been sent until
// then, so it can try any number of nodes. If a link fails later, its clients are closed, because
// the outcome of their commands is unknown. A client that has closed its connection while it waited
// is dropped with its commands.
//
// A primary that is deposed returns each client between two commands (core.ReturnClient). The
// client's node then gets the session and all input that was not executed, and leads the client to
// the next primary:
//
//	client's node                            primary
//	open ───────────────────────────────────►
//	     ◄─────────────────────────────────── accept     once it serves
//	session (if any), begin ────────────────►
//	data ◄──────────────────────────────────► data
//	     ◄─────────────────────────────────── moved      after the last reply
//	end ────────────────────────────────────►            after the last input
//	     ◄─────────────────────────────────── session, end
//
// A node that stops first asks the primary to close each of its clients with the next reply
// (stopping), and then to close the rest (dismiss). It stays until they are closed, so that no
// command is executed whose reply would be lost.
//
// # Silence
//
// The primary closes the link of a node that has been silent for a lease, and with it that node's
// clients. A node with a primary port probes the primary twice a second, with a channel that it
// closes once it is accepted. While the probe fails, the server closes the port.
//
// # Frames
//
// The node that opens a link first sends the greeting. Then both send frames, with big-endian
// integers:
//
//	┌──────┬─────────┬────────┬─────────┐
//	│ kind │ channel │ length │ payload │
//	│ 1 B  │ 8 B     │ 4 B    │         │
//	└──────┴─────────┴────────┴─────────┘
//
// A sender needs credit for a payload. That of a channel is granted as its bytes are consumed, so a
// slow client stalls only itself. That of the link, channel 0, is granted as bytes arrive, and
// keeps the bus's send queue from overflowing. It is also the heartbeat.
package relay
