package config

import "fmt"

// The open file limit is divided into three shares, so that connections to one kind of port cannot
// take the descriptors of the others or of the logs: reservedFiles, MaxInboundStreams and MaxOpenClients.

// reservedFiles is the number of file descriptors kept for logs, listeners, the HTTP port, clients
// that are being refused, and the connections that the node opens. A flood can take 48 of them: 32 on
// the HTTP port, and 16 for TLS handshakes. A node with two peers needs about 30 for itself.
const reservedFiles = 128

// MaxInboundStreams returns how many connections the open file limit allows on the cluster port.
func MaxInboundStreams() int {
	const least, most = 128, 4096
	limit := openFileLimit()
	return int(min(max(limit/16, least), max(limit/4, 1), most))
}

// MaxOpenClients returns how many clients the open file limit allows, on all ports together.
func MaxOpenClients() int64 { return max(openFileLimit()-reservedFiles-int64(MaxInboundStreams()), 1) }

// limitClients lowers maxclients to limit, with a warning.
func (c *Config) limitClients(limit int64) {
	if c.Settings.MaxClients <= limit {
		return
	}
	c.warnings = append(c.warnings, warning{"maxclients",
		fmt.Sprintf("reduced to %d, because the open file limit (ulimit -n) is too low for %d", limit, c.Settings.MaxClients)})
	c.Settings.MaxClients = limit
}
