//go:build !unix

package config

import "math"

// openFileLimit returns no limit, because systems such as Windows have none for open sockets.
func openFileLimit() int64 { return math.MaxInt64 }
