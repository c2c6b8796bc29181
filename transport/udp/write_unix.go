//go:build unix

package udp

import "syscall"

// writeAtOnce gives a socket as much as it takes without waiting, and returns how much that is. Of an error it says nothing: whoever writes the rest meets it again.
func writeAtOnce(socket syscall.RawConn, data []byte) (written int) {
	_ = socket.Write(func(descriptor uintptr) bool {
		written, _ = syscall.Write(int(descriptor), data)
		return true
	})
	return max(written, 0)
}
