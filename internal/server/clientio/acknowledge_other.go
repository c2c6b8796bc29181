//go:build !linux

package clientio

import "net"

// acknowledgeNow does nothing, because only Linux has TCP_QUICKACK.
func acknowledgeNow(*net.TCPConn) {}
