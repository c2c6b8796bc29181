package settings

// networkSettings is the topic "Network" of table.
var networkSettings = []Definition{{
	Name: "port", Default: "6379", Common: true, kind: startOnly("PORT"),
	Help: `TCP port for clients. 0 picks a free port and logs it or, if tls-port is set, disables the plain
			port. With unixsocket, 0 means no TCP in a configuration file and under the name redis-server.`,
}, {
	Name: "bind", Default: "* -::*", Common: true, List: true,
	kind: text("ADDRESS ...", func(s *Settings) *string { return &s.Bind }),
	Help: `Addresses to listen on. They apply to clients and to the cluster bus. * is every IPv4 address and
			::* every IPv6 address. An address prefixed with - is skipped if the host does not have it.`,
}, {
	Name: "tcp-backlog", Default: "511", kind: startOnly("COUNT"),
	Help: `Length of the queue of connections that wait to be accepted.`,
}, {
	Name: "tcp-keepalive", Default: "300",
	kind: number32("SECONDS", func(s *Settings) *int64 { return &s.TCPKeepalive }),
	Help: `Idle time after which TCP keepalive probes are sent to a client. 0 disables them.`,
}, {
	Name: "unixsocket", kind: startOnly("PATH"),
	Help: `Unix socket on which to accept clients as well.`,
}, {
	Name: "unixsocketperm", Default: "0", kind: startOnly("MODE"),
	Help: `Permissions of the Unix socket in octal, such as 770. 0 leaves them to the umask.`,
}, {
	Name: "unixsocketgroup", kind: startOnly("GROUP"),
	Help: `Group that owns the Unix socket. If empty, it is the group of the process.`,
}}
