package config

import (
	"fmt"
	"math"
	"syscall"
)

// reservedFiles are the files that the process needs beside the sockets of clients: the log's, the listeners, the bus's streams.
const reservedFiles = 128

// MaxOpenClients is how many clients the limit of open files leaves room for. The Go runtime has raised it as far as it may be.
func MaxOpenClients() int64 {
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		return math.MaxInt64 // the clients that are too many are refused one by one
	}
	return max(int64(min(limit.Cur, math.MaxInt64))-reservedFiles, 1)
}

// fitClients lowers maxclients to what the operating system lets the process have.
func (c *Config) fitClients(most int64) {
	if c.Settings.MaxClients <= most {
		return
	}
	c.warnings = append(c.warnings, warning{"maxclients",
		fmt.Sprintf("reduced to %d: the limit of open files (ulimit -n) leaves no room for %d", most, c.Settings.MaxClients)})
	c.Settings.MaxClients = most
}
