//go:build !unix

package config

import "math"

// MaxOpenClients returns no limit, because systems such as Windows have none for open sockets.
func MaxOpenClients() int64 { return math.MaxInt64 }
