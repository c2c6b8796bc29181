//go:build !linux

package udp

import "syscall"

// deferPortChoice does nothing, because the socket option exists only on Linux.
func deferPortChoice(_, _ string, _ syscall.RawConn) error {
	return nil
}
