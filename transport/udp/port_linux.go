package udp

import "syscall"

// ipBindAddressNoPort is IP_BIND_ADDRESS_NO_PORT of ip(7).
const ipBindAddressNoPort = 24

// deferPortChoice makes a socket that is bound to an address choose its port only when it connects.
// It can then share a port with connections to other peers. Otherwise each connection needs its own
// port, and a busy host runs out.
func deferPortChoice(_, _ string, connection syscall.RawConn) error {
	return connection.Control(func(descriptor uintptr) {
		// Connecting also works without the option.
		_ = syscall.SetsockoptInt(int(descriptor), syscall.SOL_IP, ipBindAddressNoPort, 1)
	})
}
