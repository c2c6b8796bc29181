// Package wire defines what all messages between nodes share: identifiers, the envelope around each
// message, and the Reader that their decoders use. It is an implementation package and no API: its
// names can change in any release.
//
// The envelope is the same in a datagram and on a stream. Integers are big-endian.
//
//	offset
//	   0  ┌──────────────────────────────────────────────┐
//	      │ magic "EMBR"                               4 │
//	   4  │ version, currently 2                       1 │
//	   5  │ kind of payload                            1 │
//	   6  │ reserved, zero                             2 │
//	   8  │ length of the payload                      4 │
//	  12  │ cluster ID                                16 │
//	  28  │ sender's node ID                          20 │
//	  48  │ sender's boot number                       8 │
//	  56  │ stamp: generation, version and hash of the   │
//	      │ sender's configuration                    24 │
//	  80  │ reserved for an authentication tag, zero  16 │
//	  96  │ CRC-32C of all other bytes                 4 │
//	 100  ├──────────────────────────────────────────────┤
//	      │ payload                                      │
//	      └──────────────────────────────────────────────┘
//
// The checksum covers the header and the payload, so any flipped bit is detected, either by the
// checksum or by the earlier checks of magic, version and length. That protects against accidents
// only. To protect against attackers, internal/seal seals the whole envelope. The reserved bytes
// must be zero until a version defines them, so that an envelope has exactly one encoding.
//
// The cluster ID separates two clusters that come to share addresses. The boot number increases
// each time the sender starts, which identifies messages from an earlier boot. The stamp shows a
// receiver with an older configuration where to fetch a newer one.
//
// Decoders follow three rules, which [Reader] makes easy: never read past the end, bound every
// number from the wire before allocating for it, and report every failure as an [Error] with a
// countable kind. Variable-length integers are encoding/binary's unsigned LEB128. Only the shortest
// form is valid, so equal values have equal bytes.
package wire
