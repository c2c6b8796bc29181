package config

import "math"

// MaxOpenClients returns no limit, because Windows has none for open sockets.
func MaxOpenClients() int64 { return math.MaxInt64 }
