// Package resp encodes and decodes RESP2 and RESP3, the protocols between Redis and its clients. It
// works on byte slices and does no I/O. It is an implementation package and no API: its names can
// change in any release.
//
// A server parses requests with [Parser] and writes replies with [Writer]. A client writes requests
// with [AppendCommand] and parses replies with [ValueParser].
//
// A request's first byte selects one of two forms:
//
//	*2 CRLF $3 CRLF GET CRLF $3 CRLF key CRLF    multibulk: a count, then lengths and bytes
//	GET key LF                                   inline: for telnet, with shell-like quoting
//
// Parser matches Redis byte for byte, including where Redis is lenient: it does not check the byte
// after a CR or the two after an argument, a negative count is an empty command, and a NUL hides
// the rest of a line. It accepts what Redis accepts, and rejects the rest with the same error text.
//
//	         ┌── "*" ──► count line ──► n > 0 ──► length line ──► argument ──┐
//	start ───┤               │                        ▲                      │ n arguments?
//	  ▲      └── else ──► inline line                 └──────── no ──────────┤
//	  │                      │                                               │ yes
//	  └──── command ◄────────┴───────────────────────────────────────────────┘
//
// Parsing is incremental and never repeats work: a 512 MB value that arrives in pieces has its
// header parsed once. Arguments alias the caller's buffer.
//
// Sources: the RESP3 specification (redis.io/docs/latest/develop/reference/protocol-spec), and the
// behaviour of Redis 7 for limits, error texts and leniency.
package resp
