//go:build !unix

package udp

import "syscall"

// writeAtOnce leaves everything to the stream's writer: a write might wait here.
func writeAtOnce(syscall.RawConn, []byte) (written int) { return 0 }
