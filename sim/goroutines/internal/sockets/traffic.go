package sockets

// Traffic sums up what all processes of one host have done on the network, apart from loopback.
type Traffic struct {
	// Dialed has the addresses of TCP connections, and Unknown the names that did not resolve.
	Dialed, Unknown []string
	// Listening has the addresses of TCP listeners, including those on loopback.
	Listening []string
	// Answers counts datagrams that have arrived, and the times that a connection has turned from
	// sending to receiving.
	Answers uint64
	// Sends counts the attempts to send data, including those on loopback.
	Sends uint64
	// These are set once a connection has been established, once a process has tried to read from
	// one, and once it has sent a datagram.
	Connected, Awaited, SentDatagram bool
}
