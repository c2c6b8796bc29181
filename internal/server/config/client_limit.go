package config

import (
	"fmt"
	"math"
	"syscall"
)

// reservedFiles is the number of file descriptors kept for logs, listeners and the cluster bus.
const reservedFiles = 128

// MaxOpenClients returns how many clients the open file limit allows. The Go runtime has already
// raised the soft limit to the hard limit.
func MaxOpenClients() int64 {
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		return math.MaxInt64 // excess clients are then refused when they connect
	}
	return max(int64(min(limit.Cur, math.MaxInt64))-reservedFiles, 1)
}

// limitClients lowers maxclients to limit, with a warning.
func (c *Config) limitClients(limit int64) {
	if c.Settings.MaxClients <= limit {
		return
	}
	c.warnings = append(c.warnings, warning{"maxclients",
		fmt.Sprintf("reduced to %d, because the open file limit (ulimit -n) is too low for %d", limit, c.Settings.MaxClients)})
	c.Settings.MaxClients = limit
}
