//go:build unix

package udp

import "syscall"

// tryWrite writes as much as the socket accepts without blocking and returns the count. It ignores
// errors, because the writer gets them again when it sends the rest.
func tryWrite(socket syscall.RawConn, data []byte) (written int) {
	_ = socket.Write(func(descriptor uintptr) bool {
		written, _ = syscall.Write(int(descriptor), data)
		return true
	})
	return max(written, 0)
}
