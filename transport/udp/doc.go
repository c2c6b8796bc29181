// Package udp implements transport.Bus on real sockets, with UDP datagrams and TCP streams on the
// same port number. It is part of Ember's supported API.
//
//	             caller                                        Receiver, one call at a time
//	                │                                                    ▲
//	  SendDatagram  │  SendStream, CloseStream          Datagram         │   Stream…
//	                ▼                                                    │
//	┌─ bounded queue ─┐  ┌─ bounded queue ─┐           ┌──────────┐  ┌───┴──────┐
//	│ datagram writer │  │ stream's writer │           │ datagram │  │ stream's │  accept
//	└────────┬────────┘  └────────┬────────┘           │ reader   │  │ reader   │  loop
//	         ▼                    ▼                    └────▲─────┘  └────▲─────┘
//	       UDP socket           TCP connection              │             │
//
// No method of the bus waits for the network. While a stream's queue is empty, the caller writes to
// the socket directly, and whatever cannot be sent immediately is queued. If a queue is full, a
// datagram is dropped and a stream is closed, so a slow peer costs a bounded amount of memory. A
// stream's reader goroutine also dials, determines why the stream ended, and calls StreamClosed.
// With [Options.Poller], the caller's event loop does the reading itself.
//
// An orderly close sends the queued bytes and a FIN, and then reads until the peer's FIN. Closing a
// socket with unread bytes would send a reset, which can overtake earlier data.
//
// With [Options.TLS], streams are TLS connections, and datagrams travel through TLS connections
// too. [Options.Tunnels] carries them over TCP without TLS, for networks that block UDP.
package udp
