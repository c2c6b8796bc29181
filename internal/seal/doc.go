// Package seal encrypts and authenticates the cluster bus. It wraps a transport.Bus so that only
// holders of the cluster secret can read or write its datagrams and streams. It is an
// implementation package and no API: its names can change in any release.
//
// # Threat model
//
// The adversary can read, drop, delay, replay, modify and forge packets between the nodes, with any
// source address and for any length of time. It has recorded everything that the nodes sent before
// their last restart. It does not have the secret. Under these assumptions:
//
//   - the adversary learns a packet's length, time, sequence number and session, but not its
//     content;
//   - a node accepts only what a holder of the secret sent to its current session, and at most
//     once;
//   - a datagram older than the replay window is rejected, as if it had been lost;
//   - a stream delivers a prefix of what was sent, and truncation is distinguishable from a close;
//   - the adversary can tie up no more of a node's memory than a fixed number of handshakes.
//
// The package does not guarantee:
//
//   - delivery: an adversary that drops every packet can stop any cluster;
//   - the identity of the sender: the whole cluster shares the secret, and any holder can put any
//     sender into the envelope of package wire;
//   - that an address still leads to the same node, if another holder of the secret answers there;
//   - forward secrecy: there is no key exchange, so a leaked secret exposes recorded traffic.
//
// The secret is not stretched, so it must be generated at random rather than chosen as a password.
//
// # Keys
//
// HKDF-Extract turns a secret into a pseudorandom key, and HKDF-Expand (RFC 5869) derives each
// AES-256-GCM key from that. The label names the key's use and both parties, so no two directions,
// sessions or message kinds share a key.
//
// AES-GCM must never reuse a nonce with a key (NIST SP 800-38D, section 8; RFC 8439, section 2.8,
// has the same rule for ChaCha20-Poly1305). The nonce is deterministic (SP 800-38D, section 8.2.1):
// 4 zero bytes and the sender's 8-byte sequence number. One counter covers the whole session,
// whatever the destination, so a nonce is not reused even if two addresses lead to the same peer.
// The upper bits of the number are part of the key label, so the key changes every 2^24 datagrams
// and every 2^20 stream records, well within the limits of AES-GCM (RFC 9001, appendix B).
//
// # Datagrams
//
// At startup a bus draws a session ID of 16 random bytes. A datagram's key depends on both the
// sender's and the receiver's session. A datagram sent before the receiver restarted is therefore
// not accepted afterwards, and a sender recognizes its own reflected datagrams. Within a session
// each sequence number is accepted once, using the anti-replay window of RFC 4303, section 3.4.3,
// implemented as in RFC 6479 and updated only after authentication. A bus learns a peer's session
// with this handshake:
//
//	A: hello (random challenge) ─────────────────►  B replies and keeps no state
//	A  ◄──────────────────── welcome (the challenge)   from B's session to A's
//	A: the queued data ──────────────────────────►  from A's session to B's
//
//	A: data for B's session before a restart ────►
//	A  ◄───────────── stale (that session)          A sends a hello and uses the old session
//	                                                until the welcome arrives
//
// A welcome is accepted only for an outstanding challenge, so replaying one has no effect. Only
// authentic packets are answered, and a reply is at most 16 bytes longer than the request. The
// header is authenticated too:
//
//	offset
//	   0  ┌──────────────────────────────────────────────┐
//	      │ magic "EMS"                                3 │
//	   3  │ version and kind, 4 bits each              1 │
//	   4  │ ID of the secret                           4 │
//	   8  │ session of the sender                     16 │
//	  24  │ session of the receiver, zero in a hello  16 │
//	  40  │ number                                     8 │
//	  48  ├──────────────────────────────────────────────┤
//	      │ content, encrypted                           │
//	      ├──────────────────────────────────────────────┤
//	      │ tag                                       16 │
//	      └──────────────────────────────────────────────┘
//
// # Streams
//
//	opener: magic "EMT", version, ID of the secret, bus name, 32 random bytes ──►
//	        ◄── 32 random bytes, record 0 (confirm)      : acceptor
//	opener: record 0 (confirm), record 1, … ──►
//
// Each direction has its own key, derived from a hash of both sides' first bytes, so a recorded
// stream cannot be replayed to either side. A record consists of the content length (4 bytes) and
// type (1 byte), which are authenticated, the encrypted content, and the tag. A record's number is
// its position in the stream, so a dropped, repeated or reordered record fails authentication. The
// last record marks the end; a stream that closes without it was truncated. A stream is reported to
// the receiver only after the peer's confirm record, so an unauthenticated stream never gets past
// this package.
//
// # Rotation
//
// A bus has one or two secrets. It seals with the first and opens with either. To change the secret
// of a running cluster, make three passes over the nodes: "old new", then "new old", then "new". A
// stream keeps the secret that it was opened with and is closed when that secret is removed. To add
// a secret to a cluster that has none, see Mode.
package seal
