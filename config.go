package ember

import "log/slog"

// Config describes a node. Dir is required, and a new node needs Init or Seeds to serve keys.
type Config struct {
	// Dir holds the node's identity and keys. It is created if necessary, and locked while the node
	// runs.
	Dir string

	// Addr is the IP address and port for clients. The default is a free port on 127.0.0.1. Other
	// nodes connect to the port plus 10000, or to a free port if the port is 0. The setting
	// cluster-port overrides that. Protected mode refuses other hosts until Settings has requirepass.
	Addr string

	// Init makes the node take all slots if its cluster has none, as cluster-init does.
	Init bool

	// Seeds are nodes of the cluster to join, as in seed-peers. Each is a client address, followed
	// by "@" and the bus port or bus address unless the bus port is the client port plus 10000. For
	// a Node n, use n.Addr() + "@" + n.BusAddr().
	Seeds []string

	// Settings holds redis.conf directives by name. Values are not quoted, as in CONFIG SET; those
	// of user and rename-command are split at spaces. The default for loop is net. Start rejects
	// directives that another field replaces, and those that affect the whole process.
	Settings map[string]string

	// Logger receives the node's messages. If it is nil, they are discarded, except for the warning
	// that [Start] describes.
	Logger *slog.Logger
}
