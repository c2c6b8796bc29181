//go:build !unix

package udp

import "syscall"

// tryWrite leaves everything to the stream's writer, because a write might block on this platform.
func tryWrite(syscall.RawConn, []byte) (written int) { return 0 }
