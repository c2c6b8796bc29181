package server

import "net"

// setBacklog does nothing, because Windows cannot change the backlog of a listening socket.
func setBacklog(net.Listener, int) {}
