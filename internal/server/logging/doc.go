// Package logging writes the server's messages, as logfmt or in Redis's format.
//
// Output is the destination: standard error, or a file that is reopened when it has been rotated.
// Limiter bounds the rate of the server's own messages. The node's log events bypass it, because
// core/step has already limited them with the same algorithm, that of package ratelimit.
package logging
